package rotation

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// world is a small model of what a rotation writes to: the objects of one pool, and an
// API server that accepts a write only for the version that it was decided on. Its
// Snapshot is what a fresh read shows.
type world struct {
	Snapshot
	now time.Time

	stuck    bool   // the placeholder has a finalizer that keeps it after its deletion
	receipts []Step // every durable change, in order
	created  int    // placeholders created
	versions int
}

// errRefused is the API server's answer to a write whose precondition no longer holds.
var errRefused = errors.New("refused")

// errNotYet is the answer to a deletion that has not come to its end.
var errNotYet = errors.New("not yet")

// violation is a step that no state of the cluster allows: a bug, not a race.
type violation struct {
	step Step
	why  string
}

func (u violation) Error() string { return fmt.Sprintf("UNLAWFUL: %s: %s", u.step, u.why) }

func newWorld(now time.Time) *world {
	w := &world{now: now}
	w.Nodes, w.Pods = map[string]Node{}, map[string][]*corev1.Pod{}
	return w
}

// copySnapshot returns a Snapshot that later writes do not change.
func (w *world) copySnapshot() Snapshot { return cloneSnapshot(w.Snapshot) }

// newObject returns the identity of a new object.
func (w *world) newObject(kind Kind, name string) Object {
	w.versions++
	return Object{Kind: kind, Name: name, UID: fmt.Sprintf("uid-%d", w.versions), Version: strconv.Itoa(w.versions)}
}

// bumpVersion gives an object its next version.
func (w *world) bumpVersion(o *Object) {
	w.versions++
	o.Version = strconv.Itoa(w.versions)
}

// decide looks at the world as it is now.
func (w *world) decide() Decision { return Decide(w.copySnapshot(), w.now) }

// runSteps performs the first n steps of a plan, or all if n is negative, and stops at the first
// error. A step that writes an object again expects the version that the earlier write returned.
func (w *world) runSteps(plan []Step, n int) (done []Step, err error) {
	left := map[Object]string{}
	for i, st := range plan {
		if i == n {
			break
		}
		expected := st.On.Version
		if v, ok := left[st.On]; ok {
			expected = v
		}
		version, err := w.writeStep(st, expected)
		if err != nil {
			return done, err
		}
		left[st.On] = version
		done = append(done, st)
		if st.Act != ActCheckClaim {
			w.receipts = append(w.receipts, st)
		}
	}
	return done, nil
}

// writeStep performs one step if its object is at the expected version.
func (w *world) writeStep(st Step, expected string) (version string, err error) {
	if st.Act == ActCreatePlaceholder {
		return w.createPlaceholder(st)
	}
	if st.Act == ActDeletePlaceholder {
		return "", w.deletePlaceholder(st)
	}
	if st.Act == ActRestartDeployment {
		if !w.Nodes[st.Facts.Node].Unschedulable {
			return "", violation{st, "the new pod could start on the old node"}
		}
		for i := range w.Workloads {
			if w.Workloads[i].Object == st.On {
				w.Workloads[i].Restarted, _ = time.Parse(time.RFC3339, st.Set[AnnotationKubectlRestart])
			}
		}
		return "", nil
	}
	o := w.findObject(st.On)
	switch {
	case o == nil:
		return "", fmt.Errorf("%w: %s %s/%s: it is gone", errRefused, st.Act, st.On.Kind, st.On.Name)
	case o.UID != st.On.UID || o.Version != expected:
		return "", fmt.Errorf("%w: %s %s/%s: it has changed since it was read", errRefused, st.Act, st.On.Kind, st.On.Name)
	}
	if why := w.violatedLaw(st); why != "" {
		return "", violation{st, why}
	}
	if st.Act == ActDeleteNodeClaim || st.Act == ActDeleteSurge {
		c := w.claimNamed(st.On.Name)
		c.Deleting = w.now
		w.bumpVersion(&c.Object)
		return c.Version, nil
	}
	return w.patchObject(st)
}

func (w *world) findObject(on Object) *Object {
	switch on.Kind {
	case KindNodePool:
		return &w.NodePool.Object
	case KindNodeClaim:
		if c := w.claimNamed(on.Name); c != nil {
			return &c.Object
		}
	case KindNode:
		if n, ok := w.Nodes[on.Name]; ok {
			return &n.Object
		}
	}
	return nil
}

func (w *world) patchObject(st Step) (string, error) {
	var o *Object
	var annotations *map[string]string
	changed := false
	switch st.On.Kind {
	case KindNodePool:
		o, annotations = &w.NodePool.Object, &w.NodePool.Annotations
	case KindNodeClaim:
		c := w.claimNamed(st.On.Name)
		o, annotations = &c.Object, &c.Annotations
	case KindNode:
		n := w.Nodes[st.On.Name]
		defer func() { w.Nodes[st.On.Name] = n }()
		o, annotations = &n.Object, &n.Annotations
		if st.Unschedulable != nil {
			changed = n.Unschedulable != *st.Unschedulable
			n.Unschedulable = *st.Unschedulable
		}
	default:
		return "", violation{st, "nothing writes an object of this kind"}
	}
	if editAnnotations(annotations, st.Set, st.Clear) {
		changed = true
	}
	switch {
	case !changed && st.Act == ActCheckClaim:
		return o.Version, nil
	case !changed:
		return "", violation{st, "it changes nothing"}
	case st.Act == ActCheckClaim:
		return "", violation{st, "it changes something"}
	}
	w.bumpVersion(o)
	return o.Version, nil
}

func editAnnotations(annotations *map[string]string, set map[string]string, unset []string) (changed bool) {
	next := maps.Clone(*annotations)
	if next == nil {
		next = map[string]string{}
	}
	maps.Copy(next, set)
	for _, k := range unset {
		delete(next, k)
	}
	changed = !maps.Equal(next, *annotations)
	*annotations = next
	return changed
}

// firstPlaceholder returns the oldest placeholder, or nil.
func (w *world) firstPlaceholder() *Placeholder {
	if len(w.Placeholders) == 0 {
		return nil
	}
	return &w.Placeholders[0]
}

// firstRotation returns the rotation with the lowest slot.
func (w *world) firstRotation() *Underway { return w.Underway(w.Rotations(), w.now)[0] }

func (w *world) removePlaceholder(claim string) {
	w.Placeholders = slices.DeleteFunc(slices.Clone(w.Placeholders), func(p Placeholder) bool { return p.SurgeFor == claim })
}

// suffixOf returns how the annotations of the rotation of a NodeClaim end, such as "-2".
func suffixOf(annotations map[string]string, claim string) string {
	for n := 2; n <= MostRotations && claim != ""; n++ {
		if suffix := "-" + strconv.Itoa(n); annotations[AnnotationActive+suffix] == claim {
			return suffix
		}
	}
	return ""
}

// recorded returns an annotation of the NodePool that belongs to the rotation of a NodeClaim.
func (w *world) recorded(claim, key string) string {
	return w.NodePool.Annotations[key+suffixOf(w.NodePool.Annotations, claim)]
}

func (w *world) createPlaceholder(st Step) (string, error) {
	if w.PlaceholderOf(st.Create.SurgeFor) != nil {
		return "", fmt.Errorf("%w: %s %s/%s: it is there already", errRefused, st.Act, st.On.Kind, st.On.Name)
	}
	if why := w.violatedLaw(st); why != "" {
		return "", violation{st, why}
	}
	w.created++
	p := Placeholder{Object: w.newObject(KindPlaceholder, st.Create.Name), SurgeFor: st.Create.SurgeFor, Created: w.now.Truncate(time.Second), Phase: corev1.PodPending}
	w.Placeholders = append(w.Placeholders, p)
	return p.Version, nil
}

func (w *world) deletePlaceholder(st Step) error {
	switch p := w.PlaceholderOf(st.Facts.NodeClaim); {
	case p == nil:
		return nil
	case p.UID != st.On.UID:
		return fmt.Errorf("%w: %s %s/%s: it is another one", errRefused, st.Act, st.On.Kind, st.On.Name)
	case w.stuck:
		p.Deleting = true
		return fmt.Errorf("%w: %s %s/%s: it is still terminating", errNotYet, st.Act, st.On.Kind, st.On.Name)
	}
	if why := w.violatedLaw(st); why != "" {
		return violation{st, why}
	}
	w.removePlaceholder(st.Facts.NodeClaim)
	return nil
}

// violatedLaw returns the law of a rotation that the step would break now, or "".
func (w *world) violatedLaw(st Step) string {
	pool := w.NodePool.Annotations
	suffix := cmp.Or(suffixOf(st.Set, st.Facts.NodeClaim), suffixOf(pool, st.Facts.NodeClaim))
	active := pool[AnnotationActive+suffix]
	if st.Act == ActClaimAnchor {
		return cmp.Or(
			violationUnless(active == "", "the pool is anchored on %s", active),
			violationUnless(suffix == "" || w.Governance.Policy.MaxUnavailable > 1, "the policy allows no group"),
			violationUnless(st.Set[AnnotationActive+suffix] == st.Facts.NodeClaim, "it must write the anchor"),
			violationUnless(len(st.Set) == 1 || len(st.Set) == 2 && st.Set[AnnotationWindowOpened] != "" || st.Set[AnnotationMode] != "", "with a surge to come, it must write the anchor alone"),
		)
	}
	switch st.Act {
	case ActRecordWindow, ActClearWindow, ActReportMissedWindow:
		return w.violatedWindowLaw(st)
	}
	if active == "" || st.Facts.NodeClaim != active {
		switch st.Act { // these steps sweep what no anchor owns, or belong to no rotation
		case ActFailOrphan, ActClearOrphan, ActUnprotectNode, ActDeletePlaceholder, ActAwaitPods:
			return ""
		}
		return fmt.Sprintf("it is for %q, but the anchor says %q", st.Facts.NodeClaim, active)
	}
	switch c := w.claimNamed(active); st.Act {
	case ActMarkPending, ActBeginRollback, ActRecordSurgeClaim, ActMarkDraining, ActDeleteNodeClaim, ActMarkFailed, ActMarkExpired, ActForgetAttempt:
		if st.On.Name != active {
			return "it writes to another claim"
		}
		return w.violatedClaimLaw(st, c)
	case ActCreatePlaceholder:
		// The state of the NodeClaim may have changed since it was read, as a creation has no
		// precondition. The next pass then deletes the placeholder.
		n, there := w.Nodes[c.NodeName]
		return cmp.Or(violationUnless(!there || n.Unschedulable, "the candidate is not cordoned"))
	case ActRecordDraining:
		_, again := pool[AnnotationDrainingAt+suffix]
		_, stamps := st.Set[AnnotationDrainingAt+suffix]
		return cmp.Or(violationUnless(!again || !stamps, "draining-at is written once"), violationUnless(!stamps || !w.waitsForHooks(c), "the node has a hook"))
	case ActAnnounceDrain:
		announced, _ := readStamp(w.Nodes[st.On.Name].Annotations, AnnotationLeavingAt).Past(w.now)
		return cmp.Or(
			violationUnless(w.Nodes[st.On.Name].listHooks() != "", "nobody has to know it"),
			violationUnless(len(st.Set) > 0 && st.Set[AnnotationLeavingAt] != "", "it announces nothing"),
			violationUnless(announced.IsZero(), "it is announced already"),
			violatedProtectionLaw(st, w.Nodes[st.On.Name]),
		)
	case ActProtectNode:
		return violatedProtectionLaw(st, w.Nodes[st.On.Name])
	case ActUnprotectNode:
		return violatedReleaseLaw(st, w.Nodes[st.On.Name], active)
	case ActDeleteSurge:
		return w.violatedDeletionLaw(st, c)
	case ActReleaseAnchor:
		for _, k := range anchorSet {
			if _, kept := pool[k+suffix]; kept && !slices.Contains(st.Clear, k+suffix) {
				return k + " must be removed with the anchor"
			}
		}
		return w.leftoversOf(active)
	}
	return ""
}

// waitsForHooks reports whether a hook forbids the drain of a NodeClaim (N-190, N-192).
func (w *world) waitsForHooks(c *NodeClaim) bool {
	p := w.Governance.Policy
	n := w.Nodes[c.NodeName]
	announced, err := readStamp(n.Annotations, AnnotationLeavingAt).Past(w.now)
	over := err == nil && !announced.IsZero() && !w.now.Before(announced.Add(p.PreDrainTimeout))
	return n.listHooks() != "" && !(over && (p.DrainDespiteHooks || w.recorded(c.Name, AnnotationMode) == ModeFallback))
}

func (w *world) violatedWindowLaw(st Step) string {
	opened, err := readStamp(w.NodePool.Annotations, AnnotationWindowOpened).Past(w.now)
	if st.Act == ActRecordWindow {
		return cmp.Or(
			violationUnless(err != nil || opened.IsZero(), "it is stamped already"),
			violationUnless(len(st.Set) == 1 && len(st.Clear) == 0, "it writes something else"),
		)
	}
	return cmp.Or(
		violationUnless(err != nil || w.NodePool.Annotations[AnnotationActive] == "", "a rotation may still succeed"),
		violationUnless(st.Act == ActClearWindow || err == nil && !opened.IsZero(), "nothing says when it opened"),
		violationUnless(len(st.Set) == 0 && slices.Equal(st.Clear, []string{AnnotationWindowOpened}), "it writes something else"),
	)
}

func (w *world) violatedClaimLaw(st Step, c *NodeClaim) string {
	state := c.rotationState()
	switch st.Act {
	case ActMarkPending:
		return cmp.Or(
			violationUnless(state == "" || state == StatePending || state == StateFailed, "from %q", state),
			violationUnless(state != StatePending || c.Annotations[AnnotationStartedAt] == "", "started-at is written once"),
			violationUnless(c.Deleting.IsZero(), "the claim is being deleted"),
		)
	case ActRecordSurgeClaim:
		host := w.claimNamed(st.Set[AnnotationSurgeClaim])
		return cmp.Or(violationUnless(host != nil && host.Name != c.Name, "the surge claim is not another claim of the pool"))
	case ActBeginRollback:
		return cmp.Or(violationUnless(state == StatePending, "from %q", state))
	case ActMarkDraining:
		return cmp.Or(
			violationUnless(c.Annotations[AnnotationRollbackAt] == "", "the attempt is given up"),
			violationUnless(state == StatePending || state == "" || state == StateFailed, "from %q", state),
			violationUnless(w.recorded(c.Name, AnnotationActiveState) == StateDraining, "the pool has to say draining first"),
		)
	case ActDeleteNodeClaim:
		return cmp.Or(
			violationUnless(w.PlaceholderOf(c.Name) == nil, "the placeholder is still there"),
			violationUnless(state == StateDraining, "the claim is %q", state),
			violationUnless(w.recorded(c.Name, AnnotationActiveState) == StateDraining, "the pool does not say draining"),
			violationUnless(c.Deleting.IsZero(), "it is being deleted already"),
		)
	case ActMarkFailed:
		return cmp.Or(violationUnless(state == StatePending, "from %q", state), w.leftoversOf(c.Name))
	case ActMarkExpired:
		return cmp.Or(
			violationUnless(state == "" || state == StatePending || state == StateFailed, "from %q", state),
			violationUnless(!c.Deleting.IsZero(), "nobody deletes the claim"),
		)
	case ActForgetAttempt:
		return cmp.Or(violationUnless(c.Deleting.IsZero(), "the claim is being deleted"), w.leftoversOf(c.Name))
	}
	return ""
}

func violatedProtectionLaw(st Step, n Node) string {
	_, protects := st.Set[AnnotationDoNotDisrupt]
	_, owns := st.Set[AnnotationDoNotDisruptOwned]
	_, cordons := st.Set[AnnotationCordoned]
	ours := n.Annotations[AnnotationDoNotDisruptOwned] == "true"
	return cmp.Or(
		violationUnless(!protects || n.Annotations[AnnotationDoNotDisrupt] != "true", "do-not-disrupt is already there"),
		violationUnless(!protects || owns || ours, "do-not-disrupt without its owner"),
		violationUnless(!owns || protects, "it takes an operator's do-not-disrupt for its own"),
		violationUnless(!cordons || !n.Unschedulable, "it takes an operator's cordon for its own"),
		violationUnless(st.Unschedulable == nil || cordons || n.Annotations[AnnotationCordoned] == "true", "a cordon without its owner"),
	)
}

func violatedReleaseLaw(st Step, n Node, active string) string {
	mine := func(marker string) bool { return n.Annotations[marker] == "true" }
	for _, k := range st.Clear {
		if !strings.HasPrefix(k, prefix) && (k != AnnotationDoNotDisrupt || !mine(AnnotationDoNotDisruptOwned)) {
			return "it removes an operator's " + k
		}
	}
	return cmp.Or(
		violationUnless(n.Annotations[AnnotationSurgeFor] == active, "the node belongs to %q", n.Annotations[AnnotationSurgeFor]),
		violationUnless(st.Unschedulable == nil || mine(AnnotationCordoned), "it undoes an operator's cordon"),
		violationUnless(len(st.Set) == 0, "it sets something"),
	)
}

func (w *world) violatedDeletionLaw(st Step, c *NodeClaim) string {
	surge, start := w.claimNamed(st.On.Name), c.startedAt(w.now)
	for _, pod := range w.Pods[surge.NodeName] {
		if !ownedBy(pod, "DaemonSet") && pod.Labels[LabelPlaceholder] == "" && !hasFinished(pod) && !isStatic(pod) {
			return "it takes " + pod.Name + " down"
		}
	}
	return cmp.Or(
		violationUnless(c.Annotations[AnnotationRollbackAt] != "", "the attempt is not given up"),
		violationUnless(surge.Name != c.Name, "it is the candidate"),
		violationUnless(!start.IsZero() && !surge.Created.Before(start), "it was there before the attempt"),
		violationUnless(surge.Deleting.IsZero(), "it is being deleted already"),
	)
}

// leftoversOf returns what the rotation of a NodeClaim still holds, or "".
func (w *world) leftoversOf(claim string) string {
	if w.PlaceholderOf(claim) != nil {
		return "the placeholder is still there"
	}
	for _, name := range slices.Sorted(maps.Keys(w.Nodes)) {
		if w.Nodes[name].Annotations[AnnotationSurgeFor] == claim {
			return "node " + name + " is still protected"
		}
	}
	return ""
}

func violationUnless(holds bool, format string, args ...any) string {
	if holds {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// addNode adds a Ready NodeClaim of this age that expires after 14 days, and its Node: node-a for
// blue-a.
func (w *world) addNode(name string, age time.Duration) {
	w.addClaim(NodeClaim{
		Object: Object{Name: name}, NodeName: "node-" + strings.TrimPrefix(name, "blue-"), Ready: true,
		Created: w.now.Add(-age), ExpireAfter: new(14 * day), GracePeriod: new(time.Hour),
	})
}

// addClaim adds a NodeClaim and, if it names one, its Node with the labels that every node has.
func (w *world) addClaim(c NodeClaim) {
	c.Object = w.newObject(KindNodeClaim, c.Name)
	w.NodeClaims = append(w.NodeClaims, c)
	if c.NodeName != "" {
		w.registerNode(c.Name, c.NodeName, c.Ready)
	}
}

// registerNode gives a NodeClaim its Node.
func (w *world) registerNode(claim, node string, ready bool) {
	c := w.claimNamed(claim)
	c.NodeName, c.Ready = node, ready
	w.bumpVersion(&c.Object)
	w.Nodes[node] = Node{
		Object: w.newObject(KindNode, node), Claim: claim, Ready: ready,
		Labels: map[string]string{labelNodePool: w.NodePool.Name, labelHostname: node},
	}
}

// deleteClaim begins to delete a NodeClaim, as Karpenter does when it expires, or a person.
func (w *world) deleteClaim(claim string) {
	c := w.claimNamed(claim)
	c.Deleting = w.now
	w.bumpVersion(&c.Object)
}

// finishDeletion removes a NodeClaim with its Node and pods.
func (w *world) finishDeletion(claim string) {
	i := slices.IndexFunc(w.NodeClaims, func(c NodeClaim) bool { return c.Name == claim })
	node := w.NodeClaims[i].NodeName
	w.NodeClaims = slices.Delete(w.NodeClaims, i, i+1)
	delete(w.Nodes, node)
	delete(w.Pods, node)
	w.Placeholders = slices.DeleteFunc(w.Placeholders, func(p Placeholder) bool { return node != "" && p.NodeName == node })
}

// changeNode edits a node as anybody may.
func (w *world) changeNode(node string, by func(*Node)) {
	n := w.Nodes[node]
	by(&n)
	w.bumpVersion(&n.Object)
	w.Nodes[node] = n
}

// bindPlaceholder puts the placeholder on a node.
func (w *world) bindPlaceholder(node string, phase corev1.PodPhase) {
	w.firstPlaceholder().NodeName, w.firstPlaceholder().Phase, w.firstPlaceholder().Waiting = node, phase, Reason{}
	w.bumpVersion(&w.firstPlaceholder().Object)
}

// listMarks returns every annotation and cordon, and the placeholder, in a fixed order.
func (w *world) listMarks() []string {
	var lines []string
	line := func(o Object, annotations map[string]string, cordoned bool) {
		var parts []string
		for _, k := range slices.Sorted(maps.Keys(annotations)) {
			parts = append(parts, shortKey(k)+"="+annotations[k])
		}
		if cordoned {
			parts = append(parts, "unschedulable")
		}
		if len(parts) > 0 {
			lines = append(lines, fmt.Sprintf("%s/%s %s", o.Kind, o.Name, strings.Join(parts, " ")))
		}
	}
	line(w.NodePool.Object, w.NodePool.Annotations, false)
	claims := slices.Clone(w.NodeClaims)
	slices.SortFunc(claims, func(a, b NodeClaim) int { return strings.Compare(a.Name, b.Name) })
	for _, c := range claims {
		line(c.Object, c.Annotations, false)
	}
	for _, name := range slices.Sorted(maps.Keys(w.Nodes)) {
		line(w.Nodes[name].Object, w.Nodes[name].Annotations, w.Nodes[name].Unschedulable)
	}
	if w.firstPlaceholder() != nil {
		lines = append(lines, fmt.Sprintf("%s/%s %s", KindPlaceholder, w.firstPlaceholder().Name, strings.TrimSpace(string(w.firstPlaceholder().Phase)+" "+w.firstPlaceholder().NodeName)))
	}
	return lines
}

// listOutcomes returns how rotations and attempts ended.
func (w *world) listOutcomes() []Outcome {
	var os []Outcome
	for _, st := range w.receipts {
		if st.Facts.Outcome != "" {
			os = append(os, st.Facts.Outcome)
		}
	}
	return os
}

func cloneSnapshot(s Snapshot) Snapshot {
	s.NodePool.Annotations = maps.Clone(s.NodePool.Annotations)
	s.NodePool.Requirements = slices.Clone(s.NodePool.Requirements)
	s.NodePool.Taints = slices.Clone(s.NodePool.Taints)
	s.NodePool.Limits = s.NodePool.Limits.DeepCopy()
	s.NodePool.InUse = s.NodePool.InUse.DeepCopy()
	if p := s.Governance.Policy; p != nil {
		copied := *p
		copied.Required, copied.Preferred = slices.Clone(p.Required), slices.Clone(p.Preferred)
		s.Governance.Policy = &copied
	}
	s.NodeClaims = slices.Clone(s.NodeClaims)
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		c.Annotations = maps.Clone(c.Annotations)
		c.Requirements = slices.Clone(c.Requirements)
		for j := range c.Requirements {
			c.Requirements[j].Values = slices.Clone(c.Requirements[j].Values)
		}
		c.Allocatable = c.Allocatable.DeepCopy()
	}
	s.Nodes = maps.Clone(s.Nodes)
	for name, n := range s.Nodes {
		n.Labels, n.Annotations, n.Taints = maps.Clone(n.Labels), maps.Clone(n.Annotations), slices.Clone(n.Taints)
		s.Nodes[name] = n
	}
	s.Placeholders, s.Workloads = slices.Clone(s.Placeholders), slices.Clone(s.Workloads)
	pods := make(map[string][]*corev1.Pod, len(s.Pods))
	for node, on := range s.Pods {
		for _, pod := range on {
			pods[node] = append(pods[node], pod.DeepCopy())
		}
	}
	s.Pods = pods
	return s
}

func formatResources(l corev1.ResourceList) string {
	var parts []string
	for _, name := range sortedNames(l) {
		q := l[name]
		parts = append(parts, fmt.Sprintf("%s=%s", name, q.String()))
	}
	return strings.Join(parts, " ")
}

func resourceList(pairs ...string) corev1.ResourceList {
	l := corev1.ResourceList{}
	for i := 0; i < len(pairs); i += 2 {
		l[corev1.ResourceName(pairs[i])] = resource.MustParse(pairs[i+1])
	}
	return l
}
