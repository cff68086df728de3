package window

import (
	"fmt"
	"strings"
	"time"
)

// String returns the rule on one line, such as "Wed,Sat 02:00-06:00 Asia/Tokyo",
// with the days from Monday to Sunday.
func (r Rule) String() string {
	if r.days == 0 {
		return "never"
	}
	var names []string
	for i := range weekdays {
		day := (i + 1) % len(weekdays)
		if r.startsOn(time.Weekday(day)) {
			names = append(names, weekdays[day])
		}
	}
	end := r.end
	if end > dayMinutes {
		end -= dayMinutes
	}
	in := ""
	for i, week := range weeks {
		if r.weeks&(1<<i) != 0 {
			in += week + " "
		}
	}
	return fmt.Sprintf("%s%s %02d:%02d-%02d:%02d %s",
		in, strings.Join(names, ","), r.start/60, r.start%60, end/60, end%60, r.zone)
}
