package input

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// isOnlyForAHook reports whether an object is gone, or not there yet, after Helm or Argo CD has installed its release.
func isOnlyForAHook(o metav1.Object) bool {
	annotations := o.GetAnnotations()
	isDeleted := strings.Contains(annotations["helm.sh/hook-delete-policy"], "hook-succeeded") ||
		strings.Contains(annotations["argocd.argoproj.io/hook-delete-policy"], "HookSucceeded")
	return isDeleted || isNeverInstalled(o)
}

// isNeverInstalled reports whether Helm or Argo CD creates an object only for a test, or when it removes the release.
func isNeverInstalled(o metav1.Object) bool {
	annotations := o.GetAnnotations()
	return namesOnly(annotations[pods.HelmHook], "test", "test-success", "test-failure", "pre-delete", "post-delete") ||
		namesOnly(annotations["argocd.argoproj.io/hook"], "predelete", "postdelete")
}

// namesOnly reports whether a list with commas has some of these hooks, and no other one.
func namesOnly(list string, hooks ...string) bool {
	for hook := range strings.SplitSeq(list, ",") {
		if !slices.Contains(hooks, strings.ToLower(strings.TrimSpace(hook))) {
			return false
		}
	}
	return true
}
