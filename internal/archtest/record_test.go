package archtest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestOneFileKnowsTheRecord keeps the stored form of a rotation in one package and one file. All other code uses the typed record.
func TestOneFileKnowsTheRecord(t *testing.T) {
	key := regexp.MustCompile(`\bAnnotation(Active|ActiveState|DrainingAt|SurgeWait|SurgePath|Mode|Workloads|DrainedAt|State|StartedAt|FailedAt|RetryCount|SurgeClaim|RollbackAt|FirstHandOver|LastError)\b`)
	files, err := filepath.Glob("../nodes/*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var users []string
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") && filepath.Base(filepath.Dir(file)) != "record" && key.MatchString(contents(t, file)) {
			users = append(users, strings.TrimPrefix(filepath.ToSlash(file), "../nodes/"))
		}
	}
	if got := strings.Join(users, " "); got != "rotation/record.go" {
		t.Errorf("the annotations of a rotation appear in %s: outside of package record, only rotation/record.go uses them", got)
	}
}
