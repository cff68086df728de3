package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// inputFlags say from which objects and from which time a forecast starts.
type inputFlags struct {
	cluster   clusterFlags
	files     []string
	recursive bool
	at        string

	takesWorkloads bool // files do not have to have a NodePool

	days int // of the forecast; 0 if the command makes many
	task task
}

func (f *inputFlags) addTo(cmd *cobra.Command) {
	f.cluster.addTo(cmd)
	cmd.Flags().StringArrayVarP(&f.files, "filename", "f", nil, "file or directory to read instead of a cluster, - for stdin; may be repeated")
	cmd.Flags().BoolVarP(&f.recursive, "recursive", "R", false, "also read the directories in a directory of -f")
	cmd.Flags().StringVar(&f.at, "at", "", "the time to plan from, as 2026-12-02T02:00:00Z (default: now)")
	cmd.ValidArgsFunction = f.completePools
}

// clusterName returns "" for files.
func (f *inputFlags) clusterName() string {
	if len(f.files) > 0 {
		return ""
	}
	return f.cluster.clusterName()
}

// check returns the time to plan from.
func (f *inputFlags) check() (now time.Time, err error) {
	switch {
	case len(f.files) > 0 && f.cluster.areSet():
		return now, errors.New("-f reads files, and --kubeconfig, --context and the like name a cluster: give one of them")
	case len(f.files) == 0 && f.recursive:
		return now, errors.New("-R needs a directory: add -f DIRECTORY")
	case f.at == "":
		return time.Now(), nil
	}
	if now, err = time.Parse(time.RFC3339, f.at); err != nil {
		return now, fmt.Errorf("--at %q: write a time such as 2026-12-02T02:00:00Z or 2026-12-02T11:00:00+09:00", f.at)
	}
	return now, nil
}

// refuseFileAsPool catches -f pools/*.yaml, where the shell puts all files but the first in the place of NodePools.
func refuseFileAsPool(pools []string) error {
	for _, name := range pools {
		if _, err := os.Stat(name); err == nil && slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(name)) {
			return fmt.Errorf("%s is a file: write -f before each file, or put a pattern in quotes", name)
		}
	}
	return nil
}

// readWithPolicies is read, as if the policies of these files were applied. It reads them first, because their mistakes need no cluster.
func (f *inputFlags) readWithPolicies(cmd *cobra.Command, files []string) (report.Objects, error) {
	if len(files) == 0 {
		return f.read(cmd)
	}
	if slices.Contains(files, "-") && slices.Contains(f.files, "-") {
		return report.Objects{}, cli.UsageError{Err: errors.New("--policy and -f both read standard input: give one of them a file")}
	}
	sources, err := manifest.Find(files, false, cmd.InOrStdin())
	if err != nil {
		return report.Objects{}, err
	}
	// A cluster has no bound, so this one ends here. readPlainFiles begins it again.
	stop := enforceBound(cmd.Context(), &f.task)
	read, err := input.ManifestReader().ReadSources(sources, &f.task.files)
	stop()
	if err != nil {
		return report.Objects{}, err
	}
	var policies []v1alpha1.RotationPolicy
	for _, o := range read.Objects {
		if p, ok := o.Value.(*v1alpha1.RotationPolicy); ok {
			policies = append(policies, *p)
		}
	}
	if len(policies) == 0 {
		return report.Objects{}, fmt.Errorf("--policy %s: there is no RotationPolicy in it: tasuki init writes one", strings.Join(files, ", "))
	}
	if len(read.Empty) > 0 {
		return report.Objects{}, emptyFileError(read.Empty[0])
	}
	in, err := f.read(cmd)
	in.Source += " with " + strings.Join(files, ", ")
	if others := len(read.Objects) - len(policies); others > 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("--policy reads only RotationPolicies, and skips %s", human.Count(others, "other object")))
	}
	return in.WithPolicies(policies), err
}

// emptyFileError is for the file that a failed "tasuki init > policy.yaml" leaves.
func emptyFileError(name string) error {
	if name == manifest.Stdin {
		return errors.New("stdin is empty: check the command in front of the pipe")
	}
	return fmt.Errorf("%s is empty: if it should hold a policy, run tasuki init again and read its notes; otherwise leave it out", human.Line(name))
}

// read reads the files, or the cluster if there are none.
func (f *inputFlags) read(cmd *cobra.Command) (report.Objects, error) {
	if len(f.files) > 0 {
		return f.readFiles(cmd)
	}
	from, err := f.cluster.newClient()
	if err != nil {
		return report.Objects{}, err
	}
	return report.ReadCluster(cmd.Context(), optionalPolicies{from}) // without progress, which would overwrite the prompt of a login
}

// readFiles accepts a tree of kustomize only if it has NodePools, and can be read as plain files.
func (f *inputFlags) readFiles(cmd *cobra.Command) (report.Objects, error) {
	in, err := f.readPlainFiles(cmd)
	advice := adviseKustomize(f.files)
	if advice == "" && err != nil {
		advice = adviseHelm(f.files)
	}
	switch {
	case advice == "":
	case err != nil, in.HasOnlyWorkloads():
		err = errors.Join(errors.New(advice), err)
	default:
		in.Notes = append(in.Notes, advice)
	}
	return in, err
}

func (f *inputFlags) readPlainFiles(cmd *cobra.Command) (report.Objects, error) {
	sources, err := manifest.Find(f.files, f.recursive, cmd.InOrStdin())
	if err != nil {
		return report.Objects{}, err
	}
	_ = enforceBound(cmd.Context(), &f.task) // until the process ends
	defer cli.ShowProgress(cmd.ErrOrStderr(), func() string { return fmt.Sprintf("reading: %d MiB", f.task.files.BytesRead.Load()>>20) })()
	in, err := report.ReadManifests(sources, &f.task.files)
	f.task.nodeDays.Store(int64(max(len(in.NodeClaims), len(in.NodePools)) * cmp.Or(f.days, maxPlanDays)))
	in.Source = strings.Join(f.files, ", ")
	switch {
	case err != nil:
	case slices.Contains(in.Empty, manifest.Stdin):
		err = emptyFileError(manifest.Stdin)
	case len(in.NodePools) == 0 && !(f.takesWorkloads && in.HasOnlyWorkloads()):
		err = fmt.Errorf("there is no NodePool to plan for in %s: write --policy instead of -f to plan a policy on your cluster, add a file with NodePools, Deployments or StatefulSets, or -R for subdirectories", in.Source)
	case !in.HasOnlyWorkloads() || !f.skipsSubdirectories(sources):
	case in.HasReplicas():
		in.Notes = append(in.Notes, "the files in subdirectories are not checked: -R reads them")
	default:
		err = fmt.Errorf("there is no NodePool, Deployment or StatefulSet at the top of %s: add -R for its subdirectories, or name the files", in.Source)
	}
	return in, err
}

// skipsSubdirectories reports whether -R may find more files than these.
func (f *inputFlags) skipsSubdirectories(read []manifest.Source) bool {
	all, err := manifest.Find(f.files, true, nil)
	return err != nil || len(all) > len(read)
}

func writeNotes(out io.Writer, notes []string) {
	for _, note := range notes {
		printf(out, "tasuki: %s\n", note)
	}
}

// completePools completes the NodePools of the files, or of the cluster.
func (f *inputFlags) completePools(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	if len(f.files) == 0 {
		return f.cluster.completeNames(&karpv1.NodePoolList{}, 0)(cmd, args, word)
	}
	if slices.Contains(strings.Split(strings.Join(f.files, ","), ","), "-") {
		return cli.NothingToComplete(errors.New("NodePools on stdin are not read before the command runs"))
	}
	slices.Sort(f.files)
	f.files = slices.Compact(f.files) // cobra parses the flags twice when it completes
	in, err := f.read(cmd)
	if err != nil {
		return cli.NothingToComplete(err)
	}
	var names []string
	for _, pool := range in.NodePools {
		if strings.HasPrefix(pool.Name, word) && !slices.Contains(args, pool.Name) {
			names = append(names, pool.Name)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
