package trial

import (
	"errors"
	"regexp"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// cause is a kind of reason for which a step fails.
type cause struct {
	name, remedy string
	lastsFor     time.Duration // how long it has to last before a step gives up; 0 waits for the timeout of the step
}

const (
	atOnce     = time.Nanosecond
	longestJob = 3 * time.Minute // that a trial waits for
)

var (
	noController = &cause{"no controller", "Install the chart, or repair its pods: kubectl get pods -A -l app.kubernetes.io/name=tasuki. Their logs name what they lack.", 45 * time.Second}
	missingRight = &cause{"a missing right", "Run the trial as an administrator, or with the role tasuki-try of examples/roles.yaml.", atOnce}
	// The controller does not start without its rights, so this one was taken away later.
	controllerRight  = &cause{"a missing right of the controller", "Apply the roles of the chart again, with helm upgrade.", 10 * time.Second}
	admission        = &cause{"admission", "Let the policy or webhook that is named allow it: docs/nodes/admission.md lists what tasuki needs. If it asks for a label, give --label.", 10 * time.Second}
	quota            = &cause{"a quota", "Change the ResourceQuota or the LimitRange in the namespace of the controller: docs/nodes/admission.md says what it has to allow.", 10 * time.Second}
	imagePull        = &cause{"an image that cannot be pulled", "Check image.repository, image.tag and imagePullSecrets of the chart, and that the nodes of this NodePool reach the registry.", 45 * time.Second}
	crash            = &cause{"a container that does not run", "Read its log with kubectl logs. The image has to be built for the architecture of the node.", time.Minute}
	cpuLimit         = &cause{"the limit of the scratch pool", "The instance types of this NodePool are large. Allow three of them with --cpu-limit.", 30 * time.Second}
	noNode           = &cause{"Karpenter launches no node", "Check the conditions of the NodePool and its node class, the log of Karpenter, and the quota and capacity of your cloud.", 3 * time.Minute}
	notRetried       = &cause{"the scheduler does not try the pod again", "Kubernetes 1.32 to 1.35 can forget a pod after a preemption. Upgrade the controller of tasuki, so that no pod has to preempt a placeholder. If it is up to date, please open an issue with the report.", time.Minute}
	notScheduled     = &cause{"the scheduler has not looked at the pod", "Check that the scheduler runs. If a policy gives pods another scheduler or a scheduling gate, exempt the namespace of the controller from it.", 3 * time.Minute}
	unfit            = &cause{"no node of the pool suits the pod", "A policy of your cluster may add a node selector or requests to pods. Exempt the namespace of the controller from it.", 30 * time.Second}
	startupTaint     = &cause{"a startup taint stays", "Let the DaemonSet that removes it tolerate the taint " + Label + ", or repair that DaemonSet.", 5 * time.Minute}
	strangeTaint     = &cause{"a taint that the NodePool does not name", "Add it to the startupTaints of the NodePool. What removes it has to run, and to tolerate the taint " + Label + ".", 5 * time.Minute}
	fewTypes         = &cause{"too few instance types for minValues", "The limit of the scratch pool leaves large types out. Raise --cpu-limit.", cpuLimit.lastsFor}
	notInitialized   = &cause{"the cloud controller does not initialize the node", "Read the log of your cloud-controller-manager.", 5 * time.Minute}
	noAnswer         = &cause{"the API server does not answer", "Check your connection and your login, and try again.", 0}
	notStarted       = &cause{"the rotation does not start", "The link says what to do.", 0}
	cannotStart      = &cause{notStarted.name, notStarted.remedy, 30 * time.Second}
	writeFails       = &cause{"a request of the controller fails", "docs/nodes/reference/reasons.md#writefailed says what to check.", time.Minute}
	attemptFailed    = &cause{"the attempt has failed", "docs/nodes/reference/reasons.md#rotationfailed says what to check.", atOnce}
	foreignPod       = &cause{"one of your pods runs on a scratch node", "It tolerates the taint " + Label + ". Try again when no such pod is about to start.", atOnce}
	podStays         = &cause{foreignPod.name, "The node costs money. Let these pods end, or cordon the node and delete them. Then run: tasuki try --cleanup", atOnce}
	foreignJob       = &cause{foreignPod.name, foreignPod.remedy, longestJob}
	jobStays         = &cause{podStays.name, podStays.remedy, longestJob}
	waitingPod       = &cause{"pods of yours would move into the scratch pool", "They wait for a node, and tolerate the taint " + Label + ". Give them room or scale them down, and try again.", atOnce}
	notJoined        = &cause{"the instance does not join the cluster", "Check the role of the nodes and its access to the cluster, their subnet and their security groups. If they are only slow, give a longer --timeout.", 0}
	notReady         = &cause{"the node does not become Ready", "Often the network plugin does not run there, or does not tolerate the taint " + Label + ". If your nodes are only slow, give a longer --timeout.", 0}
	podNotStarted    = &cause{"the kubelet does not start a pod", "Repair what it names. Often the subnet has no free address, or the network plugin does not tolerate the taint " + Label + ".", 0}
	notRemoved       = &cause{"something is left", "Nodes that are left cost money. Repair the cause, and then run: tasuki try --cleanup", atOnce}
	disturbed        = &cause{"something else has changed the scratch pool", "A spot interruption does this, and so does a program that deletes or scales down unknown objects. Try again.", 10 * time.Second}
	webhookUnreached = &cause{"evictions do not reach the webhook", "Open the port for the API server: docs/nodes/gentle-drains.md#open-the-port says where.", 45 * time.Second}
	webhookGone      = &cause{"the webhook is deleted", cluster.RestoreWebhook, atOnce}
	tooSlow          = &cause{"a timeout", "If your nodes need longer, give a longer --timeout.", 0}
	broken           = &cause{"the controller has not done what it should", "Please open an issue with the report.", atOnce}
	interruption     = &cause{"an interruption", "Run it again when you want.", atOnce}
)

// failure is why a step fails, or would fail if it stayed so.
type failure struct {
	cause  *cause
	detail string
}

func (f *failure) Error() string { return f.cause.name + ": " + f.detail + "\n" + f.cause.remedy }

func hasCause(err error, c *cause) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.cause == c
}

// refusals recognise the answers of the API server by their text. They have one status code, and often arrive quoted in a condition or an Event.
var refusals = []struct {
	cause *cause
	text  *regexp.Regexp
}{
	{quota, regexp.MustCompile(`(exceeded|failed) quota|usage per (Container|Pod)|limit to request ratio`)},
	{admission, regexp.MustCompile(` denied (the )?request|violates PodSecurity|failed calling webhook|security context constraint`)},
	{controllerRight, regexp.MustCompile(`tasuki-controller" cannot \w+ resource|grant the controller's ServiceAccount`)}, // or its own check
	{missingRight, regexp.MustCompile(` cannot \w+ resource`)},
	{noController, regexp.MustCompile(`namespaces "[^"]*" not found`)},
}

// causeOfRefusal returns the cause that an answer of the API server names, or the other one.
func causeOfRefusal(answer string, other *cause) *cause {
	for _, r := range refusals {
		if r.text.MatchString(answer) {
			return r.cause
		}
	}
	return other
}

// refused adds the cause and the remedy to an error of the API server, if it is a refusal.
func refused(err error) error {
	if c := causeOfRefusal(err.Error(), nil); c != nil {
		return &failure{c, err.Error()}
	}
	return err
}

// remedyOf returns the last line of the text of a failure, or "".
func remedyOf(err error) string {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.cause.remedy
	}
	return ""
}
