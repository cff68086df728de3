package twins

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

var (
	zones    = []string{"test-zone-a", "test-zone-b", "test-zone-c"}
	families = []string{"c5", "m5", "m7", "r5"}
)

const spot, onDemand = karpv1.CapacityTypeSpot, karpv1.CapacityTypeOnDemand

// instanceType has the sizes and the pod limits of its namesake in AWS.
type instanceType struct {
	name, family         string
	cpu, gibibytes, pods int
	price                float64            // on demand
	spotPrices           map[string]float64 // by zone; a zone without one has no spot capacity
}

// reserved is what the KWOK provider keeps of each node, in millicores.
const reserved = 100

// drawCatalog returns the instance types of a seed. Only the spot market differs.
func drawCatalog(seed uint64) (types []instanceType) {
	r := rand.New(rand.NewPCG(seed, 0))
	for i, family := range families {
		perCPU, memory := []float64{0.0425, 0.048, 0.0504, 0.063}[i], []int{2, 4, 4, 8}[i]
		for j, size := range []string{"medium", "large", "xlarge", "2xlarge", "4xlarge"} {
			if size == "medium" && family != "m7" {
				continue
			}
			t := instanceType{name: family + "." + size, family: family, cpu: 1 << j, pods: []int{8, 29, 58, 58, 234}[j], spotPrices: map[string]float64{}}
			t.gibibytes, t.price = memory*t.cpu, perCPU*float64(t.cpu)
			for _, zone := range zones {
				if r.IntN(8) > 0 {
					t.spotPrices[zone] = t.price * (0.3 + 0.1*r.Float64())
				}
			}
			types = append(types, t)
		}
	}
	return types
}

func typeNamed(catalog []instanceType, name string) instanceType {
	return catalog[slices.IndexFunc(catalog, func(t instanceType) bool { return t.name == name })]
}

// priceOf returns the price of a node with these labels.
func priceOf(catalog []instanceType, labels map[string]string) float64 {
	t := typeNamed(catalog, labels[corev1.LabelInstanceTypeStable])
	if labels[karpv1.CapacityTypeLabelKey] == spot {
		return t.spotPrices[labels[corev1.LabelTopologyZone]]
	}
	return t.price
}

// catalogFile returns the types as Karpenter's KWOK provider reads them.
func catalogFile(catalog []instanceType) ([]byte, error) {
	type offering struct {
		Price        float64
		Available    bool
		Compatible   bool
		Requirements []corev1.NodeSelectorRequirement
	}
	type entry struct {
		Name             string            `json:"name"`
		Architecture     string            `json:"architecture"`
		OperatingSystems []string          `json:"operatingSystems"`
		Resources        map[string]string `json:"resources"`
		Offerings        []offering        `json:"offerings"`
	}
	offer := func(price float64, capacityType, zone string) offering {
		return offering{price, true, true, []corev1.NodeSelectorRequirement{
			{Key: karpv1.CapacityTypeLabelKey, Operator: corev1.NodeSelectorOpIn, Values: []string{capacityType}},
			{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{zone}},
		}}
	}
	var entries []entry
	for _, t := range catalog {
		e := entry{Name: t.name, Architecture: "amd64", OperatingSystems: []string{"linux"}, Resources: map[string]string{
			"cpu": fmt.Sprint(t.cpu), "memory": fmt.Sprintf("%dGi", t.gibibytes), "pods": fmt.Sprint(t.pods), "ephemeral-storage": "20Gi",
		}}
		for _, zone := range zones {
			e.Offerings = append(e.Offerings, offer(t.price, onDemand, zone))
			if price, ok := t.spotPrices[zone]; ok {
				e.Offerings = append(e.Offerings, offer(price, spot, zone))
			}
		}
		entries = append(entries, e)
	}
	return json.Marshal(entries)
}
