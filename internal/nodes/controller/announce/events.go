package announce

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
)

// EventWriter writes every Event as an object of its own. The usual recorder joins Events that repeat within minutes and
// keeps the text of the first. The second rotation of a NodePool would then have the words of the first.
type EventWriter struct {
	Client  client.Client
	Replica string
}

// Record implements EventRecorder.
func (w EventWriter) Record(ctx context.Context, on *metav1.PartialObjectMetadata, eventType, reason, action, note string) {
	// The last write of a replica that was told to stop is announced, too.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	const longestNote, longestName = 1024, 253 - len(".0123456789abcdef") // what the API server accepts
	if len(note) > longestNote {
		note = strings.ToValidUTF8(note[:longestNote-3], "") + "..."
	}
	now := time.Now()
	event := &eventsv1.Event{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cmp.Or(on.Namespace, metav1.NamespaceDefault), Name: fmt.Sprintf("%.*s.%x", longestName, on.Name, now.UnixNano()),
		},
		EventTime:           metav1.NewMicroTime(now),
		ReportingController: loop.ControllerName,
		ReportingInstance:   w.Replica,
		Action:              action,
		Reason:              reason,
		Type:                eventType,
		Note:                note,
	}
	event.Regarding.APIVersion, event.Regarding.Kind = on.GroupVersionKind().ToAPIVersionAndKind()
	event.Regarding.Namespace, event.Regarding.Name, event.Regarding.UID = on.Namespace, on.Name, on.UID
	if err := w.Client.Create(ctx, event); err != nil {
		log.FromContext(ctx).Error(err, "an Event is lost", "reason", reason, "note", note)
	}
}
