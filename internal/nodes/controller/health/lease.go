package health

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// LeaseDuration and renewDeadline are the usual values of Kubernetes controllers.
const (
	LeaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
)

// errLeaseOver stops a leader that stood still for longer than its lease. The leader election notices it, too, but some
// seconds later.
var errLeaseOver = errors.New("the lease was not renewed in time, and another may lead by now")

// Lease is the lock of the leader election. It also knows until when no other replica can lead (N-96).
type Lease struct {
	resourcelock.Interface
	now func() time.Time // must be monotonic

	fault atomic.Value // why this replica cannot work, or ""; each renewal publishes it

	webhook atomic.Pointer[metav1.Condition] // see PublishWebhook

	mu    sync.Mutex
	until time.Time
}

// NewLease returns a lock that writes no Events: the default one uses the old API group, to which the controller has
// no right.
func NewLease(config *rest.Config, namespace, host string) (*Lease, error) {
	lock, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, namespace, cluster.LeaseName,
		resourcelock.ResourceLockConfig{Identity: host + "_" + string(uuid.NewUUID())}, config, renewDeadline)
	if err != nil {
		return nil, err
	}
	l := &Lease{Interface: lock, now: time.Now}
	inner := lock.(*resourcelock.LeaseLock)
	inner.Client = leasesWithNotes{inner.Client.Leases(namespace), l}
	return l, nil
}

// PublishWebhook makes each renewal publish the result of a probe of the webhook.
func (l *Lease) PublishWebhook(probed metav1.Condition) { l.webhook.Store(&probed) }

// leasesWithNotes adds the notes to the writes of the leader election. A write of its own would conflict with them.
type leasesWithNotes struct {
	coordinationclient.LeaseInterface
	of *Lease
}

func (c leasesWithNotes) Leases(string) coordinationclient.LeaseInterface { return c }

func (c leasesWithNotes) Update(ctx context.Context, lease *coordinationv1.Lease, options metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	fault, _ := c.of.fault.Load().(string)
	cluster.SetLeaderFault(lease, fault)
	cluster.SetWebhookCondition(lease, c.of.webhook.Load())
	return c.LeaseInterface.Update(ctx, lease, options)
}

// Create writes the lease for the first time.
func (l *Lease) Create(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.extend(func() error { return l.Interface.Create(ctx, r) })
}

// Update renews or releases the lease.
func (l *Lease) Update(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.extend(func() error { return l.Interface.Update(ctx, r) })
}

// extend counts from before the write, because a standby can see it only later.
func (l *Lease) extend(write func() error) error {
	asked := l.now()
	err := write()
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.until = asked.Add(LeaseDuration)
	}
	return err
}

// Check returns errLeaseOver if another replica may lead.
func (l *Lease) Check() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.now().Before(l.until) {
		return errLeaseOver
	}
	return nil
}
