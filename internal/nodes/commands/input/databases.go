package input

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
)

// clusterKind is that of CloudNativePG.
var clusterKind = relatedKind{databases.CloudNativePG.Owner.GroupVersion().String(), databases.CloudNativePG.Owner.Kind, (*Related).addCluster, OfOperators, true}

func (r *Related) addCluster(o *relatedObject) error {
	r.clusters[client.ObjectKey{Namespace: NamespaceOf(o), Name: o.Name}] = o
	return nil
}

// getCluster answers for the API server.
func (r Related) getCluster(key client.ObjectKey, into *unstructured.Unstructured) error {
	o := r.clusters[key]
	if o == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: clusterKind.kind}, key.Name)
	}
	var spec any
	err := json.Unmarshal(o.Spec, &spec)
	into.Object["spec"] = spec
	return err
}
