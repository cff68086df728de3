package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

func (r *related) addNodeClass(o *relatedObject) error {
	var spec struct {
		AMISelectorTerms []struct{ Alias, Name, SSMParameter string }
	}
	err := json.Unmarshal(o.Spec, &spec)
	for _, term := range spec.AMISelectorTerms {
		isMovingParameter := strings.Contains(term.SSMParameter, "/recommended") || strings.Contains(term.SSMParameter, "/latest")
		if strings.HasSuffix(term.Alias, "@latest") || strings.Contains(term.Name, "*") || isMovingParameter {
			r.newestImages[o.Name] = cmp.Or(term.Alias, term.Name, term.SSMParameter)
		}
	}
	return err
}

// withNewestImage returns the findings of the plan, with a warning if new images replace the nodes outside the window before they are due.
func (f facts) withNewestImage() []rotation.Finding {
	class := f.objects.nodePool(f.plan.NodePool).Spec.Template.Spec.NodeClassRef
	if class == nil || class.Kind != "EC2NodeClass" {
		return f.plan.Findings
	}
	term := f.objects.related.newestImages[class.Name]
	if term == "" || !f.poolFacts().Drifts {
		return f.plan.Findings
	}
	found := rotation.Reason{
		Code: reason.DriftOutsideWindows, Severity: rotation.Warn, Remedy: exposure.ImageSettings,
		Message: fmt.Sprintf("EC2NodeClass %s follows the newest image (%s), so drift will come before most rotations, at any hour", class.Name, term),
	}.Finding()
	return append(slices.DeleteFunc(f.plan.Findings, func(other rotation.Finding) bool { return other.Code == found.Code }), found)
}
