package record

import (
	"slices"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

func TestAttemptKeepsTheKindsOfItsHandOvers(t *testing.T) {
	want := []pods.Workload{{Kind: "Deployment", Namespace: "shop", Name: "web"}, {Kind: "ReplicaSet", Namespace: "shop", Name: "cart-abc"}}
	written := Attempt{}.WithHandOver(want[0]).WithHandOver(want[1]).Format(Attempt{})
	if got := ReadAttempt(written).HandedOverWorkloads(); !slices.Equal(got, want) {
		t.Errorf("%s is read as %v", written, got)
	}
}
