package cluster

import (
	"fmt"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// annotationLeaderFault says on the lease why its holder cannot work. The value begins with that holder, because a controller of an older
// release would take the lease over and leave the annotation.
const annotationLeaderFault = "noderotation.io/leader-fault"

// maxFaultLength keeps a long message of a webhook from making the lease invalid.
const maxFaultLength = 2000

// SetLeaderFault notes why the holder of the lease cannot work. An empty fault removes the note.
func SetLeaderFault(lease *coordinationv1.Lease, fault string) {
	if fault == "" {
		delete(lease.Annotations, annotationLeaderFault)
		return
	}
	metav1.SetMetaDataAnnotation(&lease.ObjectMeta, annotationLeaderFault, fmt.Sprintf("%s: %.*s", ptr.Deref(lease.Spec.HolderIdentity, ""), maxFaultLength, fault))
}

// LeaderFault returns why the holder of the lease cannot work, or "".
func LeaderFault(lease *coordinationv1.Lease) string {
	holder, fault, _ := strings.Cut(lease.Annotations[annotationLeaderFault], ": ")
	if holder != ptr.Deref(lease.Spec.HolderIdentity, "") {
		return ""
	}
	return fault
}
