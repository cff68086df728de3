//go:build linux

package compat

import (
	"encoding/json"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	past "github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	stored "github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// storedValues are written only after a fault, or beside Argo Rollouts, so no recorded phase has them.
type storedValues struct {
	NodePool  map[string]string // its annotations
	NodeClaim map[string]string
	Pod       *corev1.Pod // of a Rollout, while it is handed over
	Member    claims.Member

	Later  *laterValues // nil before ef18794
	Drains *drainValues // nil before 582d1ac
}

type laterValues struct {
	FrozenPool    map[string]string // its annotations
	FirstOutages  map[string]string // annotations of a NodePool
	Tickets       string
	Gaps, Watched map[string]string // the data of ConfigMaps

	AttachmentsKey capture.PoolMember
	Attachments    claims.Member
}

var (
	valuesTime   = time.Date(2027, 1, 4, 10, 3, 0, 0, time.UTC)
	suspicion    = stored.Suspicion{Kind: "Deployment", Namespace: "shop", Name: "chat", Since: valuesTime, Node: "new", OldNode: "old", Released: []string{"empty"}}
	setOfRollout = pods.Workload{Kind: "ReplicaSet", Namespace: "shop", Name: "cart-6f7d"}
	missesSome   = capture.Report{Change: capture.BarFailed, Misses: true, Has: capture.HasSome, Epoch: 2, Placed: true}

	lostWorkloads = workload.Counts{lostDeployment("cart", 1), lostDeployment("mail", 2), lostDeployment("search", 1), lostDeployment("web", 3)}
	firstOutages  = stored.FirstOutages{"shop": valuesTime}
	tickets       = gentle.Tickets{"1x2y": {Pods: map[string]int64{"3z": valuesTime.Unix()}, Seen: valuesTime.Unix() + 5}}
	watched       = past.Watched{{From: valuesTime.Add(-time.Hour), Until: valuesTime}}
	gapBook       = past.GapBook{
		Gaps: past.RecordList{Since: valuesTime.Add(-time.Hour), Records: []gaps.Record{{
			ID: "a1", Kind: "Deployment", Namespace: "shop", Name: "chat", NodePool: "api", NodeClaim: "api-old", Node: "old", Cause: gaps.Drift,
			Time: valuesTime, Seconds: 12, IsCut: true, InWindow: true, HasPolicy: true, IsAccepted: true, IsCounted: true, IsEndCounted: true,
		}}},
		HandOvers: past.RecordList{Since: valuesTime.Add(-time.Minute), Records: []gaps.Record{{ID: "b2", NodePool: "api", Time: valuesTime, Event: gaps.HandOver}}},
	}
	attachedAddress = capture.Key{Address: netip.MustParseAddr("10.20.0.10"), Domain: "azure:vnet"}
	attachments     = []capture.Attachment{{Kind: "publicIPAddress", ID: "/ip"}, {Kind: "loadBalancerBackendAddressPools", IsListed: true, ID: "/pool", IsMissing: true}}
)

func lostDeployment(name string, ready int) workload.Count {
	return workload.Count{Workload: pods.Workload{Kind: "Deployment", Namespace: "shop", Name: name}, Ready: ready}
}

// The recording uses the packages of this tree, so the tree has to be that of the release.
func TestStoredValues(t *testing.T) {
	if _, fixtures, ok := releaseToRecord(); ok {
		text, err := json.MarshalIndent(writeValues(t), "", " ")
		must(t, err)
		writeFile(t, append(text, '\n'), fixtures, "values.json")
		return
	}
	forEachFixture(t, "values.json", func(t *testing.T, path string) {
		v := readJSON[storedValues](t, path)
		expect := func(what string, got, want any) {
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s (-written +read):\n%s", what, diff)
			}
		}
		expect("the suspect image", stored.ReadSuspicion(v.NodePool), suspicion)
		expect("the hand-overs", stored.ReadAttempt(v.NodeClaim[stored.AnnotationAttempt]).HandedOverWorkloads(), []pods.Workload{setOfRollout})
		expect("the pod is handed over", pods.IsHandedOver(v.Pod), true)
		expect("the time of the hand-over", pods.HandOverTime(v.Pod, valuesTime), valuesTime)
		expect("the ReplicaSet of the pod", pods.ReplicaSetOf(v.Pod), setOfRollout)
		expect("the parent of the pod", pods.ParentOf(v.Pod), pods.Workload{Kind: pods.KindRollout, Namespace: "shop", Name: "cart"})
		if report := claims.ParseReport(v.Member); report == nil || !report.Pools["web"].Equal(missesSome) {
			t.Errorf("the report of the member is read as %+v", report)
		}
		if v.Later == nil {
			return
		}
		expect("the freeze", stored.ReadFreezeCause(v.Later.FrozenPool), stored.FreezeCause{Workloads: lostWorkloads})
		expect("the first outages", stored.ReadFirstOutages(v.Later.FirstOutages), firstOutages)
		var issued gentle.Tickets
		must(t, json.Unmarshal([]byte(v.Later.Tickets), &issued))
		expect("the tickets", issued, tickets)
		expect("the gaps", past.ParseGapBook(v.Later.Gaps, valuesTime), gapBook)
		expect("the watched times", past.ParseWatched(v.Later.Watched[past.WatchKey]), watched)
		expect("the key of the attachments", claims.AttachmentsKey(attachedAddress), v.Later.AttachmentsKey)
		attached, _ := claims.ParseAttachments(v.Later.Attachments)
		expect("the attachments", attached, attachments)
		if v.Drains != nil {
			checkDrainValues(t, v.Drains, expect)
		}
	})
}

func writeValues(t *testing.T) storedValues {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: "cart-6f7d-x2k4q",
		Labels:          map[string]string{pods.LabelRolloutHash: "6f7d"},
		Annotations:     map[string]string{stored.AnnotationHandedOverAt: valuesTime.Format(time.RFC3339)},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: setOfRollout.Name, UID: "set", Controller: new(true)}},
	}}
	pod.OwnerReferences = pods.OwnersAfterHandOver(pod, "rollout")
	report := claims.Report{Pools: map[string]capture.Report{"web": missesSome}}
	return storedValues{
		NodePool:  map[string]string{stored.AnnotationSuspectImage: suspicion.Format()},
		NodeClaim: map[string]string{stored.AnnotationAttempt: stored.Attempt{}.WithHandOver(setOfRollout).Format(stored.Attempt{})},
		Pod:       pod,
		Member:    report.Record("digest"),
		Later:     writeLaterValues(t),
		Drains:    writeDrainValues(),
	}
}

func writeLaterValues(t *testing.T) *laterValues {
	issued, err := json.Marshal(tickets)
	must(t, err)
	book := map[string]string{}
	gapBook.Format(past.GapsVolume, book)
	return &laterValues{
		FrozenPool:     stored.FreezeAnnotations("four workloads are down", stored.FreezeCause{Workloads: lostWorkloads}),
		FirstOutages:   map[string]string{stored.AnnotationFirstOutages: firstOutages.Format()},
		Tickets:        string(issued),
		Gaps:           book,
		Watched:        map[string]string{past.WatchKey: watched.Format()},
		AttachmentsKey: claims.AttachmentsKey(attachedAddress),
		Attachments:    claims.AttachmentsRecord(attachments),
	}
}
