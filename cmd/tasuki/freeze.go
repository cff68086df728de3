package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/request"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

func newFreezeCommand() *cobra.Command {
	var which poolChoice
	var until string
	var shorten bool
	cmd := &cobra.Command{
		Use:   "freeze NODEPOOL --until TIME|DURATION",
		Short: "Start no rotation in a NodePool until a time",
		Long: `Start no rotation in a NodePool until a time. A drain that has begun continues. Karpenter's expiry is not stopped. A longer
freeze, or one that cannot be read and so does not end, is shortened only with --shorten. With --all, such a freeze stays.

A date is the last day of the freeze, in the time zone of the pool's windows.

You need the rights to get and patch NodePools. With --all or a date, you have to list NodePools or RotationPolicies, too.

` + exitCodes,
		Example: `  tasuki freeze api --until 12h
  tasuki freeze api --until 2027-12-27T00:00:00Z
  tasuki freeze --all --until 2028-01-03
  tasuki freeze --all --until 3d`,
		RunE: func(cmd *cobra.Command, args []string) error {
			now := time.Now()
			end, ok := parseMoment(until)
			if until == "" {
				return cli.UsageError{Err: errors.New("--until is missing: when does the freeze end?")}
			} else if !ok {
				return cli.UsageError{Err: fmt.Errorf("--until %q: write a time such as 2026-12-27T00:00:00Z, a date such as 2026-12-27, or a duration such as 12h or 3d", until)}
			}
			return which.change(cmd, args, end.isDate, func(pool rotation.NodePool, zone *time.Location) (rotation.Step, string, error) {
				step, before, err := request.FreezePool(pool, end.ahead(now, zone), shorten, now)
				if which.all && errors.Is(err, request.ErrShortens) {
					err = nil
				}
				return step, before, err
			})
		},
	}
	which.addTo(cmd)
	cmd.Flags().StringVar(&until, "until", "", "when it ends, as 2026-12-27T00:00:00Z or 2026-12-27, or how long it lasts, as 12h or 3d")
	cmd.Flags().BoolVar(&shorten, "shorten", false, "also if the NodePool is frozen for longer")
	return cmd
}

func newUnfreezeCommand() *cobra.Command {
	var which poolChoice
	cmd := &cobra.Command{
		Use:   "unfreeze NODEPOOL",
		Short: "End the freeze of a NodePool",
		Long: `End the freeze of a NodePool. Rotations may start again at once. If tasuki has frozen the NodePool because workloads did not
recover, a freeze by a person stays: run the command again to end it, too. --all ends only the freezes of people.

If a workload has gone down on a new image, the command says that the image is not the cause, and Karpenter's drift goes on.
The next workload that goes down stops it again. If a person has frozen the NodePool, the first run ends only that freeze.

You need the rights to get and patch NodePools.

` + exitCodes,
		Example: `  tasuki unfreeze api
  tasuki unfreeze --all`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return which.change(cmd, args, false, func(pool rotation.NodePool, _ *time.Location) (rotation.Step, string, error) {
				if why := pool.NotRecovered(); why != "" && which.all {
					printf(cmd.OutOrStdout(), "NodePool %s stays frozen until you unfreeze it by name, because workloads did not recover: %s\n", pool.Name, why)
					delete(pool.Annotations, record.AnnotationNotRecovered)
				}
				step, before := which.unfreeze(cmd, pool)
				return step, before, nil
			})
		},
	}
	which.addTo(cmd)
	return cmd
}

// unfreeze returns the write for one NodePool, and says so if its image stays suspect.
func (c *poolChoice) unfreeze(cmd *cobra.Command, pool rotation.NodePool) (step rotation.Step, before string) {
	suspicion := record.ReadSuspicion(pool.Annotations)
	if c.all {
		step, before = request.UnfreezePool(pool)
	} else {
		if !suspicion.Exists() {
			suspicion = c.findSuspicion(cmd.Context(), pool.Name)
		}
		step, before = request.UnfreezeWithImage(pool, suspicion, time.Now())
	}
	if suspicion.Exists() && step.Set[record.AnnotationImageAccepted] == "" {
		printf(cmd.OutOrStdout(), "The new image of NodePool %s stays suspect, because %s has gone down on it: %s\n", pool.Name, suspicion.Workload(), rotation.WaysOnFromSuspicion(pool.Name))
	}
	return step, before
}

// findSuspicion returns what tasuki status tells although no controller has recorded it. It returns none after an error, because a freeze
// has to end also for a user who may not read pods.
func (c *poolChoice) findSuspicion(ctx context.Context, pool string) record.Suspicion {
	inspector, _, err := c.cluster.newInspector()
	if err != nil {
		return record.Suspicion{}
	}
	found, err := inspector.SuspectImage(ctx, pool)
	if err != nil {
		return record.Suspicion{}
	}
	return found
}

// poolChoice is the NodePool that a command names, or all of them.
type poolChoice struct {
	cluster clusterFlags
	all     bool
}

func (c *poolChoice) addTo(cmd *cobra.Command) {
	c.cluster.addTo(cmd)
	cmd.Flags().BoolVar(&c.all, "all", false, "all NodePools, instead of a name")
	cmd.ValidArgsFunction = c.cluster.completeNames(&karpv1.NodePoolList{}, 1)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if !c.all {
			return cli.ExactOperands(cmd, args)
		} else if len(args) > 0 {
			return fmt.Errorf("unexpected argument %q: give either a NodePool or --all", args[0])
		}
		return nil
	}
}

// freezeChange returns the write for a NodePool whose windows are in a time zone, and the freeze that it has.
type freezeChange func(rotation.NodePool, *time.Location) (step rotation.Step, before string, err error)

// change changes the freeze of each NodePool. One that fails does not stop the others.
func (c *poolChoice) change(cmd *cobra.Command, names []string, needsZone bool, change freezeChange) error {
	ctx := cmd.Context()
	inspector, to, err := c.cluster.newInspector()
	var pools karpv1.NodePoolList
	var policies v1alpha1.RotationPolicyList
	if err == nil && c.all {
		err = to.List(ctx, &pools)
	}
	if err == nil {
		if err = (optionalPolicies{to}).List(ctx, &policies); !needsZone { // the freeze matters more than the zone of its message
			err = nil
		}
	}
	if err != nil {
		return err
	}
	for _, p := range pools.Items {
		names = append(names, p.Name)
	}
	if len(names) == 0 {
		fmt.Fprintln(cmd.OutOrStdout(), "There is no NodePool in this cluster.")
	}
	var errs []error
	for _, name := range names {
		pool, zone, err := inspector.NodePoolInZone(ctx, name, policies.Items)
		if err == nil {
			err = changeFreeze(cmd, to, pool, zone, change)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// changeFreeze writes what change returns for the NodePool, and prints the freeze before and after.
func changeFreeze(cmd *cobra.Command, to client.Client, pool rotation.NodePool, zone *time.Location, change freezeChange) error {
	name, judged := pool.Name, pool
	judged.Annotations = maps.Clone(pool.Annotations) // change may hide some
	step, before, err := change(pool, zone)
	switch {
	case errors.Is(err, request.ErrShortens):
		return fmt.Errorf("%w: %s: --shorten does it all the same", errRefused, withOffset(zone, err.Error()))
	case err != nil:
		return exitCodeError{exitUsage, errors.New(withOffset(zone, err.Error()))}
	case !step.ChangesAnything():
		fmt.Fprintf(cmd.OutOrStdout(), "NodePool %s: freeze %s, unchanged\n", name, withOffset(zone, before))
		return nil
	}
	if err := writeFreeze(cmd.Context(), to, judged, step); err != nil {
		return err
	}
	after := step.Set[record.AnnotationFreeze]
	if after == "" && !slices.Contains(step.Clear, record.AnnotationFreeze) {
		after = pool.Annotations[record.AnnotationFreeze] // it stays
	}
	fmt.Fprintf(cmd.OutOrStdout(), "NodePool %s: freeze %s -> %s\n", name, withOffset(zone, before), withOffset(zone, cmp.Or(after, "none")))
	return nil
}
