package page

import (
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// causesOfTask is how many causes the page shows for one task. The sections below have the others.
const causesOfTask = 3

// tasksView has the values of tasks.html.
type tasksView struct {
	Title string
	Tasks []taskView
}

type taskView struct {
	Number      int
	Causes      []string
	Instruction string

	bystanders []string
}

func newTasksView(a report.Answer, zone *time.Location) tasksView {
	v := tasksView{Title: "To do"}
	if a.IsBeforeInstallation() {
		v.Title = "To do after the installation"
	}
	for i, task := range a.Tasks() {
		one := taskView{Number: i + 1, Instruction: human.Times(zone, task.Instruction()), bystanders: task.Bystanders}
		for _, cause := range task.Causes[:min(len(task.Causes), causesOfTask)] {
			one.Causes = append(one.Causes, human.Times(zone, human.Formula(cause)))
		}
		if more := len(task.Causes) - causesOfTask; more > 0 {
			one.Causes[causesOfTask-1] += fmt.Sprintf(" (And %d more.)", more)
		}
		v.Tasks = append(v.Tasks, one)
	}
	return v
}
