package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// followPause is the time between passes while a volume has not followed its node's data directory.
const followPause = 5 * time.Second

// followDirectories binds volumes to the current storage directories of their nodes until ctx is done. It
// sends requests only when a node has announced a directory.
func (c *controller) followDirectories(ctx context.Context, cache *nodecache.Cache) error {
	nodes, err := cache.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	changed := wakeup.New()
	kubewatch.OnChange(nil, nodes.Informer(), func(before, after *corev1.Node) {
		if announcedDir(before) != announcedDir(after) {
			changed.Send()
		}
	})
	loop := poll.Loop{Changed: changed, Backoff: poll.Backoff{Min: followPause, Max: time.Minute}}
	return loop.Run(ctx, func(ctx context.Context) error {
		list, err := nodes.Lister().List(labels.Everything())
		if err != nil {
			return err
		}
		dirs := map[string]string{}
		for _, n := range list {
			if dir := announcedDir(n); dir != "" {
				dirs[n.Name] = dir
			}
		}
		return c.follow(ctx, dirs)
	})
}

func announcedDir(n *corev1.Node) string {
	if n == nil {
		return ""
	}
	return n.Annotations[volumedir.DirAnnotation]
}

// follow rebinds the volumes that are outside the storage directory of their node. It returns an error
// while one is left.
func (c *controller) follow(ctx context.Context, dirs map[string]string) error {
	if len(dirs) == 0 {
		return nil
	}
	all, err := c.Volumes(ctx)
	if err != nil {
		return err
	}
	var left, problems []error
	for _, v := range all {
		dir := dirs[v.Node()]
		if dir == "" || volumedir.IsStatic(v.PV) || !isElsewhere(v.Path(), dir) {
			continue
		}
		err := c.rebind(ctx, v)
		if errors.As(err, new(health.Problem)) {
			problems = append(problems, err)
		}
		left = append(left, err)
	}
	unbound, err := c.unboundElsewhere(ctx, dirs)
	left = append(left, err)
	for _, pv := range unbound { // it follows when a claim gets it, or goes to the trash
		_, err := c.inspectFormer(ctx, pv)
		if errors.As(err, new(health.Problem)) {
			problems = append(problems, err)
		}
		left = append(left, cmp.Or(err, fmt.Errorf("PersistentVolume %s has no claim", pv.Name)))
	}
	health.Report(ctx, health.VolumeLeftBehind, errors.Join(problems...))
	return errors.Join(left...)
}

// isElsewhere reports whether a volume is in a former data directory. One in a node path does not move with that.
func isElsewhere(path, storage string) bool {
	return filepath.Dir(path) != storage && volumedir.NodePathOf(path) == ""
}

// unboundElsewhere returns the PersistentVolumes without a claim that still have their former paths.
func (c *controller) unboundElsewhere(ctx context.Context, dirs map[string]string) (list []*corev1.PersistentVolume, _ error) {
	pvs, err := c.Kube.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list PersistentVolumes: %w", err)
	}
	for _, pv := range pvs.Items {
		dir := dirs[volumedir.NodeOf(&pv)]
		unbound := pv.Status.Phase != corev1.VolumeBound && pv.Status.Phase != ""
		path := volumedir.PathOf(&pv)
		if unbound && dir != "" && volumedir.ValidName(filepath.Base(path)) && !volumedir.IsStatic(&pv) && isElsewhere(path, dir) {
			list = append(list, &pv)
		}
	}
	return list, nil
}

// inspectFormer asks the node of a PersistentVolume about its directory. It returns a problem if the data
// is left behind.
func (c *controller) inspectFormer(ctx context.Context, pv *corev1.PersistentVolume) (job.Report, error) {
	node := volumedir.NodeOf(pv)
	path := volumedir.PathOf(pv)
	hasty := c.Jobs
	hasty.Patience = 0
	found, err := hasty.Run(ctx, node, job.Job{Kind: job.Inspect, Targets: []job.Target{{Directory: filepath.Base(path), Path: path}}}, nil)
	if err != nil || found.LeftBehind == "" {
		return found, err
	}
	claim := volumedir.ClaimOf(filepath.Base(path))
	if pv.Spec.ClaimRef != nil {
		claim = copies.ClaimOf(pv)
	}
	return found, health.Problem{
		Code: health.VolumeLeftBehind, Object: claim,
		Cause:  fmt.Sprintf("the volume of %s has not followed the data directory of node %s: %s", claim, node, job.Reason(found.LeftBehind)),
		Remedy: "keep the old directory; on " + node + ", run kelp-killall.sh, copy the volume again with cp -a, and start kelp",
	}
}

// rebind submits the operation for a volume if its node has all its data in the storage directory.
func (c *controller) rebind(ctx context.Context, v volumes.Volume) error {
	found, err := c.inspectFormer(ctx, v.PV)
	switch {
	case err != nil:
		return err
	case found.Volume.Path == v.Path():
		return nil // the announcement is outdated
	case found.Volume.State != volumedir.Present:
		return fmt.Errorf("volume of %s: %s", v.Name(), job.Reason(found.Volume.Problem()))
	}
	t := operation.Transfer{
		Claim: v.Name(), Volume: v.PV.Name, Directory: v.Directory(), Shape: v.Shape(),
		Source: v.Node(), SourcePath: v.Path(), Target: v.Node(), IfMissing: true,
	}
	if err := c.Operations.Submit(ctx, operation.NewTransfer(operation.Rebind, t)); err != nil {
		return err
	}
	return fmt.Errorf("volume of %s is being rebound", v.Name()) // the next pass confirms it
}
