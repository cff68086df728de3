package cases

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	admissionv1 "k8s.io/api/admission/v1"
	registration "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// The dry runs of successors must not keep a healthy node from being replaced (N-320).
func TestFullNodeBesideAWebhook(t *testing.T) {
	tier.Declare(t, tier.Long)
	for name, effects := range map[string]registration.SideEffectClass{"slow": registration.SideEffectClassNone, "no-dry-run": registration.SideEffectClassSome} {
		t.Run(name, func(t *testing.T) {
			p := startCluster(t, true).newPool(t, name)
			var all []client.Object
			singles := map[string]int{}
			for i := range 100 {
				w := p.workload(fmt.Sprint("app", i), 1)
				w.Milli, w.Mebibytes = 10, 16
				all, singles[w.Name] = append(all, w.Deployment()), 1
			}
			p.deploy(len(all), all...)
			if len(p.claims()) != 1 {
				t.Fatalf("the pods are on the nodes %v", p.describeNodes())
			}
			u := p.adopt()
			dryRuns := p.addSlowWebhook(effects)
			p.rotate(u)
			t.Logf("the node is replaced after %s, with %d dry runs at the webhook", time.Since(p.changed).Round(time.Second), dryRuns.Load())
			p.expectFewest(singles)
			notices := strings.Count(u.Run("kubectl get events -o jsonpath={..reason}"), "SuccessorNotTried")
			if hasDryRun := effects == registration.SideEffectClassNone; hasDryRun != (dryRuns.Load() >= 100) || hasDryRun != (notices == 0) || notices > 1 {
				t.Errorf("%d Events say that successors were not tried", notices)
			}
		})
	}
}

// The webhook fails for a pod whose name has no ordinal, as that of a dry run has not at first.
func webhookReadsTheOrdinal(p *pool) {
	db := p.workload("db", 1)
	p.deploy(1, append(db.Volume(0, kit.ZoneB), db.StatefulSet())...)
	u := p.adopt()
	p.addWebhook(func(request *admissionv1.AdmissionRequest) bool { return request.Name == "db-0" })
	p.rotate(u)
}

// addWebhook admits the new and changed pods of the namespace for which it works, and answers the others with an HTTP error.
func (p *pool) addWebhook(works func(*admissionv1.AdmissionRequest) bool) *registration.ValidatingWebhookConfiguration {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if review.Request.Name == probeName || !works(review.Request) {
			http.Error(w, "the webhook has crashed", http.StatusInternalServerError)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
		_ = json.NewEncoder(w).Encode(review) // the API server reports an answer that is lost
	}))
	p.t.Cleanup(server.Close)
	hook := &registration.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: p.name}, Webhooks: []registration.ValidatingWebhook{{
		Name: "pods.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(registration.SideEffectClassNone),
		ClientConfig:      registration.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: p.name}},
		Rules: []registration.RuleWithOperations{{
			Operations: []registration.OperationType{registration.Create, registration.Update},
			Rule:       registration.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}},
		}},
	}}}
	p.Apply(p.t, hook)
	p.awaitRefusal(p.probePod(), "the webhook has crashed")
	return hook
}

const probeName = "probe"

func (p *pool) probePod() *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: probeName}, Spec: p.workload(probeName, 1).Template().Spec}
}

// awaitRefusal returns when a dry run of the pod fails with these words. Admission has caches, so a new rule takes a moment.
func (p *pool) awaitRefusal(pod *corev1.Pod, words string) {
	p.t.Helper()
	p.await("refusal with "+words, func() bool {
		err := p.Client.Create(p.t.Context(), pod.DeepCopy(), client.DryRunAll)
		return err != nil && strings.Contains(err.Error(), words)
	})
}

// addSlowWebhook lets each new or changed pod of the namespace wait for half a second. It returns the number of dry runs so far.
func (p *pool) addSlowWebhook(effects registration.SideEffectClass) *atomic.Int64 {
	dryRuns := &atomic.Int64{}
	hook := p.addWebhook(func(request *admissionv1.AdmissionRequest) bool {
		if *request.DryRun {
			dryRuns.Add(1)
		}
		time.Sleep(500 * time.Millisecond)
		return true
	})

	// Only an older API could register a webhook with side effects, so this one goes straight into etcd.
	hook.SetGroupVersionKind(registration.SchemeGroupVersion.WithKind("ValidatingWebhookConfiguration"))
	hook.ResourceVersion, hook.Webhooks[0].SideEffects = "", &effects
	text, err := json.Marshal(hook)
	kit.Must(p.t, err)
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{p.Lab.EtcdURL()}})
	kit.Must(p.t, err)
	defer etcd.Close()
	_, err = etcd.Put(p.t.Context(), "/registry/validatingwebhookconfigurations/"+p.name, string(text))
	kit.Must(p.t, err)
	if effects == registration.SideEffectClassSome || effects == registration.SideEffectClassUnknown {
		p.awaitRefusal(p.probePod(), "does not support dry run")
	}
	return dryRuns
}
