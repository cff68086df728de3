package input

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/balancer"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

func read(t *testing.T, documents ...string) Objects {
	t.Helper()
	text := "# YAML\n" + strings.Join(documents, "\n---\n")
	o, err := ReadManifests(manifest.Sources([]manifest.File{{Name: "shop.yaml", Text: []byte(text)}}), &manifest.Progress{})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func object(apiVersion, kind, metadata, spec string) string {
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: web, %s}, spec: {%s}}", apiVersion, kind, metadata, spec)
}

func TestEveryMakerOfPodsIsAnOwner(t *testing.T) {
	for _, k := range append([]relatedKind{{apiVersion: "example.com/v1", kind: "Widget"}}, podMakers...) {
		o := read(t, object("v1", "ConfigMap", "", ""), object(k.apiVersion, k.kind, "annotations: {noderotation.io/accept-gaps: a cache}", "size: 1"))
		want := Owner{
			Workload: pods.Workload{Kind: k.kind, Namespace: "default", Name: "web"}, Location: manifest.Location{File: "shop.yaml", Line: 4},
			Acceptance: "a cache", IsUnknown: k.kind == "Widget",
		}
		if k.kind == rolloutKind.kind && len(o.owners) == 1 {
			want.HasScale, want.Replicas, want.State = true, 1, o.owners[0].State
		}
		if k.kind == clusterKind.kind && len(o.owners) == 1 {
			if want.Primary = o.owners[0].Primary; want.Primary == nil {
				t.Errorf("%s has no primary", k.kind)
			}
		}
		if len(o.owners) != 1 || *o.owners[0] != want {
			t.Errorf("%s: got %+v", k.kind, o.owners)
		}
	}
}

func TestTargetsOfLoadBalancers(t *testing.T) {
	const gate = "/pod-readiness-gate-inject"
	service := func(spec string) string { return object("v1", "Service", "", "externalTrafficPolicy: Local, "+spec) }
	ingress := func(targets string) string {
		return object("networking.k8s.io/v1", "Ingress", "annotations: {"+balancer.TargetTypeOfIngress+": '"+targets+"'}", "ingressClassName: web, defaultBackend: {service: {name: web}}")
	}
	class := func(controller string) string {
		return object("networking.k8s.io/v1", "IngressClass", "", "controller: "+controller)
	}
	nodePort := service("type: NodePort")
	binding := object("eks.amazonaws.com/v1", "TargetGroupBinding", "", "targetType: ip, serviceRef: {name: web}")
	for name, c := range map[string]struct {
		objects []string
		label   string
		isLocal bool
	}{
		"none":                   {[]string{nodePort}, "", false},
		"a proxy":                {[]string{nodePort, ingress(""), class("k8s.io/ingress-nginx")}, "", false},
		"nodes":                  {[]string{service("type: LoadBalancer")}, "", true},
		"nodes by default":       {[]string{nodePort, ingress(""), class("ingress.k8s.aws/alb")}, "", true},
		"pods":                   {[]string{nodePort, ingress("ip")}, balancer.ControllerGroup + gate, false},
		"pods by default":        {[]string{nodePort, ingress(""), class("eks.amazonaws.com/alb")}, balancer.AutoModeGroup + gate, false},
		"nodes in Auto Mode":     {[]string{nodePort, ingress("instance"), class("eks.amazonaws.com/alb")}, "", true},
		"a binding of Auto Mode": {[]string{nodePort, binding, ingress("ip")}, balancer.AutoModeGroup + gate, false},
	} {
		if s := read(t, c.objects...).Services()[0]; s.GateLabel != c.label || s.HasLocalTraffic != c.isLocal {
			t.Errorf("%s: got %+v", name, s)
		}
	}
}

func TestScopeOfTheWebhook(t *testing.T) {
	const byName = "namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}"
	const byLabel = "namespaceSelector: {matchExpressions: [{key: managed, operator: DoesNotExist}]}"
	for _, c := range []struct {
		scope, namespace string
		skips, isKnown   bool
	}{
		{"namespaceSelector: {}, matchConditions: [{name: own}]", "unseen", false, true},
		{byName, "kube-system", true, true},
		{byName, "unseen", false, true},
		{byLabel, "web", true, true},
		{byLabel, "unseen", false, false},
		{"objectSelector: {matchLabels: {a: b}}", "web", true, true},
		{"matchConditions: [{name: own}, {name: added}]", "web", false, false},
	} {
		webhook := fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s}, webhooks: [{%s}]}", webhookVersion, webhookKind, cluster.WebhookName, c.scope)
		skips, isKnown := read(t, webhook, object("v1", "Namespace", "labels: {managed: aks}", "")).Related.WebhookSkips(c.namespace)
		if skips != c.skips || isKnown != c.isKnown {
			t.Errorf("%+v: got %t, %t", c, skips, isKnown)
		}
	}
}

func TestOwnersOfAClusterWithAndWithoutTheRightToList(t *testing.T) {
	ownedBy := func(name, apiVersion, kind string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "shop", Name: name, OwnerReferences: []metav1.OwnerReference{{APIVersion: apiVersion, Kind: kind, Name: name, Controller: new(true)}}}
	}
	operator := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "Database"}}
	operator.SetNamespace("shop")
	operator.SetName("db")
	operator.SetAnnotations(map[string]string{record.AnnotationAcceptGaps: "a copy"})
	server := fake.NewClientBuilder().WithScheme(scheme.Scheme).WithObjects(operator,
		&appsv1.StatefulSet{ObjectMeta: ownedBy("db", "example.com/v1", "Database")},
		&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "podless"}},
	).Build()
	onlyGets := interceptor.NewClient(server, interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		return apierrors.NewForbidden(appsv1.Resource("all"), "", errors.New("no such right"))
	}})
	for want, live := range map[string]client.Reader{
		"[] Deployment shop/podless() StatefulSet shop/db() Database shop/db(a copy)":             server,
		"[Deployment StatefulSet Rollout CronJob] StatefulSet shop/db() Database shop/db(a copy)": onlyGets,
	} {
		o := Objects{Live: live, kept: &sync.Map{}}
		o.Pods = []corev1.Pod{{ObjectMeta: ownedBy("db", "apps/v1", "StatefulSet")}}
		declared, err := o.ReadDeclarations(t.Context())
		got := fmt.Sprint(declared.Unlisted)
		for _, owner := range declared.Owners {
			got += fmt.Sprintf(" %s(%s)", owner.Workload, owner.Acceptance)
		}
		if got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}
