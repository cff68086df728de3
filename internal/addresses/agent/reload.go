package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/kubernode"
	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// configFiles reads the configuration of this host.
type configFiles struct {
	Options
	running context.Context // ends with the agent

	reading      config.Reading  // of the last load
	guard        *config.Guard   // of the files in force
	selectsNodes bool            // the files are valid, and a pool has a nodeSelector
	node         *kubernode.Node // nil until then
	host         *provider.Host  // as the metadata service last described it
}

// load reads the files. It asks Kubernetes and the cloud for what they leave out about this host.
func (f *configFiles) load(ctx context.Context) (*config.Config, error) {
	f.reading, f.selectsNodes = config.Read(f.Config), false
	c, _, err := f.reading.Parse()
	if err != nil {
		return nil, ConfigError{err}
	}
	avoidAsSource(c)
	if c.HasNodeSelector() {
		f.selectsNodes = true
		if f.node == nil {
			if f.node, err = kubernode.Watch(f.running, f.Node, f.Log); err != nil {
				return nil, fmt.Errorf("a MobilityPool has a nodeSelector: %w", err)
			}
		}
		c.AddToPools(f.Node, f.node.Labels())
	}
	profile, complete := c.IsComplete(f.Node)
	if complete {
		return c, nil
	}
	host, err := f.DescribeHost(ctx, profile)
	if err == nil {
		f.host = host
	} else if f.host != nil { // the host has not changed since
		host, err = f.host, nil
	}
	if err != nil && !c.HasMember(f.Node) {
		return c, nil // there is probably nothing to release
	}
	if errors.As(err, new(provider.APIError)) {
		return nil, fmt.Errorf("find the NIC of node %s: %w", f.Node, err)
	}
	if err != nil {
		return nil, fmt.Errorf("the configuration names no provider or no NIC for node %s, and the metadata service of the cloud cannot be read: if this host is in no cloud, set providerRef and nicRef: %w", f.Node, err)
	}
	return c, c.CompleteFrom(host, f.Node)
}

// avoidAsSource keeps the calls of the agent away from all addresses that come and go with a pool.
func avoidAsSource(c *config.Config) {
	for i := range c.Pools {
		for _, address := range c.Pools[i].Addresses {
			outbound.Avoid(address.Addr)
			for _, private := range address.PrivateAddresses {
				outbound.Avoid(private.Addr())
			}
		}
	}
}

// watch returns a channel that is closed when the files are no longer those of the last load.
func (f *configFiles) watch(ctx context.Context) (<-chan struct{}, context.CancelFunc) {
	ctx, stop := context.WithCancel(ctx)
	reading, changed := f.reading, make(chan struct{})
	go func() {
		if reading.WaitForChange(ctx) == nil {
			close(changed)
		}
	}()
	return changed, stop
}

var errStoreChanged = errors.New("the ClaimsStore is not the one with which the agent has started: restart the agent, or undo that change")

// reloadConfig reads the configuration when it changes, and on SIGHUP. If it is invalid, the old one stays in force.
func (a *Agent) reloadConfig(ctx context.Context, files *configFiles, hup <-chan os.Signal) error {
	var again <-chan time.Time // after the metadata service has failed
	for {
		forced := false
		var nodeChanged chan struct{}
		if files.node != nil {
			nodeChanged = files.node.Changed
		}
		changed, stopWatching := files.watch(ctx)
		select {
		case <-ctx.Done():
			stopWatching()
			return nil
		case <-hup:
			forced = true
		case <-nodeChanged:
			_ = a.runBetweenPasses(ctx, func() { a.useNode(files.node) })
		case <-changed:
		case <-again:
		}
		stopWatching()
		again = nil
		c, err := files.load(ctx)
		if err == nil && !c.Store.Equals(a.openedStore) {
			err = ConfigError{errStoreChanged}
		}
		if err == nil && !forced {
			if doubt := files.guard.CheckWhole(files.reading); doubt != nil {
				err = ConfigError{doubt}
			}
		}
		if err != nil && !errors.As(err, &ConfigError{}) {
			again = time.After(10 * time.Second)
		}
		if err != nil {
			problems := problemsOf(err)
			_ = a.runBetweenPasses(ctx, func() { a.refuseConfig(files.reading, problems) })
			a.announcer.log.Error("the configuration is refused, the old one stays in force", "problems", problems)
			continue
		}
		former := files.guard
		files.guard = config.NewGuard(files.reading)
		former.Close()
		old := a.State()
		hasJoined := !slices.Equal(poolsOf(c, a.node), poolsOf(old.Config, a.node))
		if c.Digest != old.Config.Digest || hasJoined || forced || len(old.ConfigProblems) > 0 {
			_ = a.runBetweenPasses(ctx, func() { a.useNode(files.node); a.useConfig(c) })
			a.announcer.announceConfig(c, a.node)
		}
	}
}

// refuseConfig keeps the configuration in force, except that an explicit stop in the refused files counts.
func (a *Agent) refuseConfig(refused config.Reading, problems []string) {
	if stopped, isChanged := a.written.StoppedBy(refused); isChanged {
		a.useConfig(stopped)
		a.announcer.log.Warn("the refused files say to stop, and that counts until valid files are in force", "policy", control.SummarizePolicy(&stopped.Policy))
	}
	a.configProblems = problems
	a.publishState()
}

// poolsOf returns the names of the pools that a node belongs to.
func poolsOf(c *config.Config, node string) (names []string) {
	for p := range c.MembershipsOf(node) {
		names = append(names, p.Name)
	}
	return names
}
