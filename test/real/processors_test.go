package real

import "github.com/prometheus/procfs"

// processorTime has the seconds of all processors since the start of the machine.
type processorTime struct{ idle, busy float64 }

func (r *run) readProcessors() processorTime {
	files, err := procfs.NewDefaultFS()
	r.must(err)
	stat, err := files.Stat()
	r.must(err)
	cpu := stat.CPUTotal
	return processorTime{idle: cpu.Idle + cpu.Iowait, busy: cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ + cpu.Steal}
}

func (now processorTime) idlePercentSince(before processorTime) int {
	idle := now.idle - before.idle
	return int(100 * idle / (idle + now.busy - before.busy))
}
