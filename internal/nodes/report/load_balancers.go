package report

import (
	"cmp"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// loadBalancers finds the Services whose pods are the targets of a load balancer of AWS. Such a pod is Ready before it gets traffic.
type loadBalancers struct {
	selectors     map[client.ObjectKey]labels.Set // of all Services
	hasPodTargets map[string][]string             // the names of Services, by namespace
	areLocal      map[string][]string             // the same for load balancers with externalTrafficPolicy: Local
	injectsGates  map[string]bool                 // by namespace
}

func newLoadBalancers() loadBalancers {
	return loadBalancers{map[client.ObjectKey]labels.Set{}, map[string][]string{}, map[string][]string{}, map[string]bool{}}
}

const targetTypeOfIngress = "alb.ingress.kubernetes.io/target-type"

func (l loadBalancers) addTarget(from *relatedObject, service string) {
	l.hasPodTargets[namespaceOf(from)] = append(l.hasPodTargets[namespaceOf(from)], service)
}

func (l loadBalancers) addService(o *relatedObject) error {
	var spec struct {
		Selector              labels.Set
		LoadBalancerClass     string
		Type                  corev1.ServiceType
		ExternalTrafficPolicy corev1.ServiceExternalTrafficPolicy
	}
	err := json.Unmarshal(o.Spec, &spec)
	l.selectors[client.ObjectKey{Namespace: namespaceOf(o), Name: o.Name}] = spec.Selector
	if spec.Type == corev1.ServiceTypeLoadBalancer && spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal {
		l.areLocal[namespaceOf(o)] = append(l.areLocal[namespaceOf(o)], o.Name)
	}
	const prefix = "service.beta.kubernetes.io/aws-load-balancer-"
	targets := cmp.Or(o.Annotations[prefix+"nlb-target-type"], o.Annotations[targetTypeOfIngress])
	isDefault := o.Annotations[prefix+"type"] == "nlb-ip" || spec.LoadBalancerClass == "eks.amazonaws.com/nlb"
	if targets == "ip" || targets == "" && isDefault {
		l.addTarget(o, o.Name)
	}
	return err
}

func (l loadBalancers) addIngress(o *relatedObject) error {
	if o.Annotations[targetTypeOfIngress] != "ip" {
		return nil
	}
	type backend struct{ Service struct{ Name string } }
	var spec struct {
		DefaultBackend backend
		Rules          []struct {
			HTTP struct{ Paths []struct{ Backend backend } }
		}
	}
	err := json.Unmarshal(o.Spec, &spec)
	l.addTarget(o, spec.DefaultBackend.Service.Name)
	for _, rule := range spec.Rules {
		for _, route := range rule.HTTP.Paths {
			l.addTarget(o, route.Backend.Service.Name)
		}
	}
	return err
}

func (l loadBalancers) addBinding(o *relatedObject) error {
	var spec struct {
		TargetType string
		ServiceRef struct{ Name string }
	}
	err := json.Unmarshal(o.Spec, &spec)
	if spec.TargetType == "ip" {
		l.addTarget(o, spec.ServiceRef.Name)
	}
	return err
}

func (l loadBalancers) addNamespace(o *relatedObject) error {
	l.injectsGates[o.Name] = o.Labels["elbv2.k8s.aws/pod-readiness-gate-inject"] == "enabled"
	return nil
}

// ungatedService returns the first such Service of a pod that has no readiness gate and would get none, or "".
func (l loadBalancers) ungatedService(pod *corev1.Pod) string {
	namespace := namespaceOf(pod)
	if len(pod.Spec.ReadinessGates) > 0 || l.injectsGates[namespace] {
		return ""
	}
	var found []string
	for _, name := range l.hasPodTargets[namespace] {
		if l.selects(name, pod) {
			found = append(found, "Service "+namespace+"/"+name)
		}
	}
	slices.Sort(found)
	return cmp.Or(found...)
}

// hasLocalTraffic reports whether a load balancer has nodes as targets, and reaches the pod only through its own.
func (l loadBalancers) hasLocalTraffic(pod *corev1.Pod) bool {
	return slices.ContainsFunc(l.areLocal[namespaceOf(pod)], func(name string) bool {
		return l.selects(name, pod) && !slices.Contains(l.hasPodTargets[namespaceOf(pod)], name)
	})
}

func (l loadBalancers) selects(service string, pod *corev1.Pod) bool {
	selector := l.selectors[client.ObjectKey{Namespace: namespaceOf(pod), Name: service}]
	return len(selector) > 0 && labels.ValidatedSetSelector(selector).Matches(labels.Set(pod.Labels))
}
