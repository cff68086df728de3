package trial

import (
	"io"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

func TestReportCountsAnInstanceThatNeverJoins(t *testing.T) {
	w := newWorld("tasuki-try-a", io.Discard)
	w.remember(
		&karpv1.NodeClaim{ObjectMeta: metav1.ObjectMeta{UID: "never joins"}, Status: karpv1.NodeClaimStatus{ProviderID: "aws:///zone/i-1"}},
		&karpv1.NodeClaim{ObjectMeta: metav1.ObjectMeta{UID: "no capacity"}},
	)
	if got := w.describeNodes(); got != "1 launched" {
		t.Errorf("the report says %q", got)
	}
}
