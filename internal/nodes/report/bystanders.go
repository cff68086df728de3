package report

import (
	"encoding/json"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// bystander is a pod of a Job or a DaemonSet of the files. It gets no verdict, but it changes a PodDisruptionBudget that selects it.
type bystander = corev1.Pod

func (r *related) addBystander(kind string, owner metav1.Object, template corev1.PodTemplateSpec) {
	r.bystanders = append(r.bystanders, bystander{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespaceOf(owner), Labels: template.Labels,
		OwnerReferences: []metav1.OwnerReference{{Kind: kind, Name: owner.GetName(), Controller: new(true)}},
	}})
}

// addJob leaves out a Job that is deleted when it is done. The pod of any other one stays, and budgets go on selecting it.
func (r *related) addJob(job *batchv1.Job) {
	isHook := strings.Contains(job.Annotations["helm.sh/hook-delete-policy"], "hook-succeeded") ||
		strings.Contains(job.Annotations["argocd.argoproj.io/hook-delete-policy"], "HookSucceeded")
	if !isHook && job.Spec.TTLSecondsAfterFinished == nil {
		r.addBystander("Job", job, job.Spec.Template)
	}
}

func (r *related) addCronJob(o *relatedObject) error {
	var spec struct{ JobTemplate batchv1.JobTemplateSpec }
	err := json.Unmarshal(o.Spec, &spec)
	r.addBystander("Job", o, spec.JobTemplate.Spec.Template)
	return err
}

func (r *related) addDaemonSet(o *relatedObject) error {
	var spec struct{ Template corev1.PodTemplateSpec }
	err := json.Unmarshal(o.Spec, &spec)
	r.addBystander("DaemonSet", o, spec.Template)
	if spec.Template.Annotations[karpv1.DoNotDisruptAnnotationKey] == "true" {
		r.blockingDaemons = append(r.blockingDaemons, nameInFile(o.Kind, o)+" would block each of its nodes until it expires: remove karpenter.sh/do-not-disrupt from its pods.")
	}
	return err
}
