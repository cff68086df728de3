package webhook

import (
	"crypto/x509"
	"slices"
	"testing"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

func TestBundleHasTheLivingReplicas(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	pod := func(name string) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "tasuki", Name: name}}
	}
	config := &registrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: cluster.WebhookName}}
	config.Webhooks = []registrationv1.ValidatingWebhook{{Name: "evictions", ClientConfig: registrationv1.WebhookClientConfig{CABundle: []byte("no certificate")}}}
	c := fake.NewClientBuilder().WithObjects(config, pod("a"), pod("b"), pod("c")).Build()
	start := func(replica string) *Certificate {
		own, err := NewCertificate(c, "tasuki", replica)
		must(err)
		must(c.Get(t.Context(), client.ObjectKeyFromObject(config), config))
		must(own.publish(t.Context(), config))
		return own
	}
	expect := func(want ...*Certificate) {
		t.Helper()
		must(c.Get(t.Context(), client.ObjectKeyFromObject(config), config))
		bundle := config.Webhooks[0].ClientConfig.CABundle
		got, err := certutil.ParseCertsPEM(bundle)
		must(err)
		if !slices.EqualFunc(got, want, func(a *x509.Certificate, b *Certificate) bool { return a.Equal(b.pair.Leaf) }) {
			t.Fatalf("the bundle has %d certificates, and not the %d that it should", len(got), len(want))
		}
		roots, err := certutil.NewPoolFromBytes(bundle)
		must(err)
		for _, replica := range want {
			_, err := replica.pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "tasuki-gentle-drains.tasuki.svc"})
			must(err)
		}
	}
	a, b := start("a"), start("b")
	expect(a, b)
	restarted := start("a")
	expect(b, restarted)
	must(c.Delete(t.Context(), pod("b")))
	expect(restarted, start("c"))

	var outside []*Certificate // of a cluster, so no pod shows which of them are gone
	for range mostCertificates + 1 {
		outside = append(outside, start("laptop"))
	}
	expect(outside[1:]...)
}

// N-334: after "Stop everything", a new replica has to become Ready, or the budget of the controller would hold up the drain of the other one.
func TestReplicaIsReadyWithoutTheWebhook(t *testing.T) {
	c := fake.NewClientBuilder().Build()
	own, err := NewCertificate(c, "tasuki", "a")
	if err != nil {
		t.Fatal(err)
	}
	if own.CheckPublished(nil) == nil {
		t.Error("the replica is Ready before it has looked for the webhook")
	}

	if err := own.keepPublished(t.Context()); !apierrors.IsNotFound(err) {
		t.Fatalf("want NotFound for the log, got %v", err)
	}
	if err := own.CheckPublished(nil); err != nil {
		t.Errorf("without a webhook, the replica is not Ready: %v", err)
	}

	damaged := &registrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: cluster.WebhookName}}
	if err := c.Create(t.Context(), damaged); err != nil {
		t.Fatal(err)
	}
	if err := own.keepPublished(t.Context()); err == nil {
		t.Fatal("the certificate is published in a configuration without a webhook")
	}
	if own.CheckPublished(nil) == nil {
		t.Error("the replica stays Ready, although the webhook is back and lacks its certificate")
	}
}
