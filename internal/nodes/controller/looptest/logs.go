package looptest

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/go-logr/logr/funcr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// EventLog records Events.
type EventLog struct {
	mu     sync.Mutex
	Events []string
}

func (s *EventLog) Record(_ context.Context, on *metav1.PartialObjectMetadata, kind, reason, _, note string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Events = append(s.Events, fmt.Sprintf("%s %s %s: %s", kind, reason, on.Name, note))
}

// Told returns the Events without their notes.
func (s *EventLog) Told() []string {
	var out []string
	for _, e := range s.Events {
		head, _, _ := strings.Cut(e, ":")
		out = append(out, head)
	}
	return out
}

// LogLines records log lines.
type LogLines struct{ Lines []string }

func (w *LogLines) In(ctx context.Context) context.Context {
	return log.IntoContext(ctx, funcr.New(func(_, line string) {
		w.Lines = append(w.Lines, strings.TrimPrefix(line, `"level"=0 "msg"=`))
	}, funcr.Options{}))
}

// WriteLog records writes, and can let some of them fail.
type WriteLog struct {
	Made []string
	Fail func(verb string, o client.Object) error
}

func (w *WriteLog) Hooks() interceptor.Funcs {
	note := func(verb string, o client.Object) error {
		if w.Fail != nil {
			if err := w.Fail(verb, o); err != nil {
				return err
			}
		}
		w.Made = append(w.Made, verb+" "+o.GetName())
		return nil
	}
	return interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if IsDryRun(opts) {
				return nil
			}
			if err := note("create", o); err != nil {
				return err
			}
			return c.Create(ctx, o, opts...)
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			if err := note("patch", o); err != nil {
				return err
			}
			return c.Patch(ctx, o, p, opts...)
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			if err := note("delete", o); err != nil {
				return err
			}
			return c.Delete(ctx, o, opts...)
		},
	}
}
