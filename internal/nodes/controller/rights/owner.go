// Package rights is the only part of the controller that asks what it may do.
package rights

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
)

const (
	// With these pauses, the commands show a missing right within a minute, and also its return (N-98).
	interval, intervalWhileMissing = 30 * time.Second, 5 * time.Second
	// timeout is how long one round of questions may take.
	timeout = 20 * time.Second
)

// Owner compares the rights that the installation has promised with those that it has. Every replica runs it.
type Owner struct {
	Client        client.Client // asks the API server
	Installation  cluster.Installation
	Changed       func() // is called when Current has a new answer; may be nil
	ShowUnguarded func(policy string, isUnguarded bool)

	asking  sync.Mutex // keeps an older answer from replacing a newer one
	granted map[cluster.Right]bool
	current atomic.Pointer[cluster.Rights]
}

// Current returns the last answers. It never waits. Preflight must have succeeded.
func (o *Owner) Current() cluster.Rights { return *o.current.Load() }

// Preflight asks for the first time. It returns an error if the controller must not start.
func (o *Owner) Preflight(ctx context.Context) error {
	if err := o.askAll(ctx); err != nil {
		return fmt.Errorf("ask for the controller's rights: %w", err)
	}
	if missing := missingOf(o.Installation.Basic(), o.granted); len(missing) > 0 {
		return errors.New(missing.Why())
	}
	return nil
}

// Register implements loop.Loop.
func (o *Owner) Register(mgr ctrl.Manager) error { return mgr.Add(o) }

// NeedLeaderElection lets a standby ask, too. It answers evictions, and can lead at any moment.
func (o *Owner) NeedLeaderElection() bool { return false }

// Start checks the controller's rights until ctx ends. If a check fails, Current keeps the previous result.
func (o *Owner) Start(ctx context.Context) error {
	go wait.UntilWithContext(ctx, o.checkGuards, guardInterval)
	asked := time.Now()
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if time.Since(asked) < interval && len(o.Current().Missing) == 0 {
			return
		}
		asked = time.Now()
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if err := o.askAll(ctx); err != nil {
			log.FromContext(ctx).V(1).Info("the rights are not checked", "because", err.Error())
		}
	}, intervalWhileMissing)
	return nil
}

func (o *Owner) promised() []cluster.Right {
	return slices.Concat(o.Installation.Basic(), o.Installation.ForMoves())
}

// questions returns the promised rights, and those that are used if they are there.
func (o *Owner) questions() []cluster.Right {
	if o.Installation.MovesPods {
		return append(o.promised(), cluster.ForOverrides...)
	}
	return append(o.promised(), cluster.EvictPods)
}

func missingOf(rights []cluster.Right, granted map[cluster.Right]bool) cluster.MissingRights {
	return slices.DeleteFunc(rights, func(r cluster.Right) bool { return granted[r] })
}

// errBasicRight makes loop.AskUntilAnswered repeat a round, because an API server that has just started denies everything.
var errBasicRight = apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("rights are missing"))

func (o *Owner) askAll(ctx context.Context) error {
	o.asking.Lock()
	defer o.asking.Unlock()
	answers := map[cluster.Right]bool{}
	maps.Copy(answers, o.granted)
	isNewlyDenied := func(r cluster.Right) bool { return !answers[r] && (o.granted == nil || o.granted[r]) }
	err := loop.AskUntilAnswered(ctx, func(ctx context.Context) error {
		err := o.askTogether(ctx, o.questions(), answers)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(o.Installation.Basic(), isNewlyDenied) {
			return errBasicRight
		}
		return nil
	})
	if err != nil && !errors.Is(err, errBasicRight) {
		return err
	}
	o.granted = answers
	o.publish(ctx)
	return nil
}

// askTogether notes in answers which of the rights are granted. A webhook that authorizes requests can need seconds for each question.
func (o *Owner) askTogether(ctx context.Context, rights []cluster.Right, answers map[cluster.Right]bool) error {
	granted := make([]bool, len(rights))
	group, ctx := errgroup.WithContext(ctx)
	for i, right := range rights {
		group.Go(func() (err error) {
			granted[i], err = o.ask(ctx, right)
			return err
		})
	}
	err := group.Wait()
	if err != nil {
		return err
	}
	for i, right := range rights {
		answers[right] = granted[i]
	}
	return nil
}

func (o *Owner) ask(ctx context.Context, right cluster.Right) (bool, error) {
	return cluster.IsAllowed(ctx, o.Client, authorizationv1.ResourceAttributes(right))
}

// doubt asks at once for a promised right whose request was denied. Only a clear yes outweighs the denial: a platform can guard single namespaces.
func (o *Owner) doubt(ctx context.Context, right cluster.Right, answer error) {
	if !cluster.IsDeniedByRoles(answer) || !slices.Contains(o.promised(), right) || slices.Contains(o.Current().Missing, right) {
		return
	}
	o.asking.Lock()
	defer o.asking.Unlock()
	o.granted[right], _ = o.ask(ctx, right)
	o.publish(ctx)
}

func (o *Owner) publish(ctx context.Context) {
	movesPods := o.Installation.MovesPods
	after := &cluster.Rights{Missing: missingOf(o.promised(), o.granted), MayEvict: movesPods || o.granted[cluster.EvictPods], MayHandOver: movesPods}
	after.MayDelete = len(missingOf(slices.Clone(cluster.ForOverrides), o.granted)) == 0
	before := o.current.Swap(after)
	if reflect.DeepEqual(before, after) {
		return
	}
	if o.Changed != nil {
		o.Changed()
	}
	switch {
	case len(after.Missing) > 0:
		log.FromContext(ctx).Info("the installation is incomplete", "because", after.Missing.Why())
	case before != nil && len(before.Missing) > 0:
		log.FromContext(ctx).Info("the controller has all its rights now")
	}
}
