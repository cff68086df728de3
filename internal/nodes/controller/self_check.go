package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/human"
)

// selfCheck finds a fault of the installation while nothing rotates, so that no window is lost to it (N-98). A nil check finds none.
type selfCheck struct {
	ask   func(context.Context) (fault string, err error)
	every time.Duration // between two questions while all is well; 0 is idleInterval
	asked time.Time
	fault string
}

// selfCheckTimeout is how long the status of a policy waits for a check. It is also how soon a fault is checked again.
const selfCheckTimeout = 10 * time.Second

// result asks if the last answer is old. If it gets no answer, the last one stands. Only one goroutine may call it.
func (c *selfCheck) result(ctx context.Context) string {
	if c == nil {
		return ""
	}
	if age := time.Since(c.asked); age < selfCheckTimeout || age < cmp.Or(c.every, idleInterval) && c.fault == "" {
		return c.fault
	}
	ctx, cancel := context.WithTimeout(ctx, selfCheckTimeout)
	defer cancel()
	c.asked = time.Now()
	if fault, err := c.ask(ctx); err == nil && fault != c.fault {
		if c.fault = fault; fault != "" {
			log.FromContext(ctx).Info("the installation is incomplete", "because", fault)
		}
	}
	return c.fault
}

// openAPISchema is the part of a schema that says which fields there are.
type openAPISchema struct {
	Properties map[string]openAPISchema `json:"properties"`
	Items      *openAPISchema           `json:"items"`
}

// WhyDefinitionIsOld names the fields of this release that the CustomResourceDefinition of the cluster lacks, or returns "". It reads
// the OpenAPI document, for which nobody needs a right.
func WhyDefinitionIsOld(ctx context.Context, config *rest.Config) (string, error) {
	c, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return "", err
	}
	text, err := c.RESTClient().Get().AbsPath("/openapi/v3/apis", v1alpha1.GroupVersion.String()).SetHeader("Accept", "application/json").DoRaw(ctx)
	if err != nil {
		return "", err
	}
	var document struct {
		Components struct {
			Schemas map[string]openAPISchema `json:"schemas"`
		} `json:"components"`
	}
	if err := json.Unmarshal(text, &document); err != nil {
		return "", err
	}
	missing := document.Components.Schemas["io.noderotation.v1alpha1.RotationPolicy"].lacks(reflect.TypeFor[v1alpha1.RotationPolicy](), "")
	if len(missing) == 0 {
		return "", nil
	}
	return fmt.Sprintf("the CRD rotationpolicies.noderotation.io is older than this release of tasuki, and drops %s: run kubectl apply --server-side --force-conflicts -f charts/tasuki/crds, "+
		"and apply your policies again", human.Some(missing, 3)), nil
}

// lacks returns the paths of the fields of one of our own types that the schema does not have.
func (s openAPISchema) lacks(t reflect.Type, path string) (missing []string) {
	switch {
	case t.Kind() == reflect.Pointer:
		return s.lacks(t.Elem(), path)
	case t.Kind() == reflect.Slice && s.Items != nil:
		return s.Items.lacks(t.Elem(), path)
	case t.Kind() != reflect.Struct, t.PkgPath() != reflect.TypeFor[v1alpha1.RotationPolicy]().PkgPath(), s.Properties == nil:
		return nil
	}
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if inner, ok := s.Properties[name]; ok {
			missing = append(missing, inner.lacks(field.Type, path+name+".")...)
		} else if name != "" {
			missing = append(missing, path+name)
		}
	}
	return missing
}
