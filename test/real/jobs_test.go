package real

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"sync"
	"text/template"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

// jobSteps lets a Job outlast the 25 seconds that Karpenter needs to decide on a consolidation, and the start of the new node.
const jobSteps = 60

var jobNames = []string{"report", "backup"}

// step is one second of a Job's work.
type step struct{ job, number string }

// jobReports counts how often the Jobs of a scenario have done each step.
type jobReports struct {
	url string

	mu    sync.Mutex
	times map[step]int
}

func (r *run) serveJobReports() *jobReports {
	listener, err := net.Listen("tcp", machine.Router+":0")
	r.must(err)
	reports := &jobReports{url: "http://" + listener.Addr().String(), times: map[step]int{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{job}/{number}", func(_ http.ResponseWriter, request *http.Request) {
		reports.mu.Lock()
		defer reports.mu.Unlock()
		reports.times[step{request.PathValue("job"), request.PathValue("number")}]++
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	// Serve ends with Close.
	go func() { _ = server.Serve(listener) }()
	r.Cleanup(func() { server.Close() })
	return reports
}

// checkStep returns an error unless each Job has done this step.
func (j *jobReports) checkStep(number int) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, job := range jobNames {
		if j.times[step{job, fmt.Sprint(number)}] == 0 {
			return fmt.Errorf("the Job %s has not reported step %d", job, number)
		}
	}
	return nil
}

// takeRepetitions returns the repeated steps of each Job, and forgets all steps.
func (j *jobReports) takeRepetitions() map[string]int {
	j.mu.Lock()
	defer j.mu.Unlock()
	repeated := map[string]int{}
	for s, times := range j.times {
		repeated[s.job] += times - 1
	}
	clear(j.times)
	return repeated
}

func (r *run) startJobs() {
	var manifest bytes.Buffer
	r.must(template.Must(template.ParseFiles("testdata/jobs.yaml.tmpl")).Execute(&manifest, struct {
		URL   string
		Steps int
	}{r.jobs.url, jobSteps}))
	r.must(r.cluster.Lab.Apply(r.Context(), manifest.Bytes()))
	r.await("the Jobs run", func() error { return r.jobs.checkStep(1) })
}

func (r *run) finishJobs() map[string]int {
	r.await("the Jobs have done their last step", func() error { return r.jobs.checkStep(jobSteps) })
	r.shell("kubectl -n shop delete jobs report backup --cascade=foreground")
	return r.jobs.takeRepetitions()
}
