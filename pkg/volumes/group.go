package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// mounts reports whether a pod has a volume from the claim with a name in its namespace.
func mounts(pod *corev1.Pod, claim string) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim
	})
}

// groupOf returns the first volume with those that must be copied with it, because a pod with hooks or
// a freeze uses them together. It also returns the pods that can write to them.
func groupOf(volumes []volume, pods []corev1.Pod) (members []volume, plans []podPlan, err error) {
	members = []volume{volumes[0]}
	for i := 0; i < len(members); i++ {
		for j := range pods {
			pod, v := &pods[j], members[i]
			if pod.Spec.NodeName != v.node() || !mounts(pod, v.claim.Name) || slices.ContainsFunc(plans, func(p podPlan) bool { return p.Name == pod.Name }) {
				continue
			}
			plan := podPlan{Name: pod.Name, UID: string(pod.UID)}
			if pod.Status.Phase == corev1.PodRunning {
				if plan, err = planOf(pod); err != nil {
					return members, nil, failf("%w", err)
				}
			} else if !slices.ContainsFunc(pod.Status.InitContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running != nil }) {
				continue
			}
			plans = append(plans, plan)
			for _, other := range volumes {
				if plan.active() && other.claim.Namespace == pod.Namespace && mounts(pod, other.claim.Name) && !slices.Contains(members, other) {
					members = append(members, other)
				}
			}
		}
	}
	return members, plans, nil
}

// copyGroup backs up the first volume and the rest of its group. It returns them, and stores their
// results. After an error, it can be called again.
func (b *backupRun) copyGroup(ctx context.Context, left []volume, results map[string]outcome) ([]volume, error) {
	first := left[0]
	b.showProgress(ctx, first, report{})
	pods, err := b.kube.CoreV1().Pods(first.claim.Namespace).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + first.node()})
	if err != nil {
		return left[:1], fmt.Errorf("list pods: %w", err)
	}
	members, plans, err := groupOf(left, pods.Items)
	if err != nil {
		return members, err
	}
	var keys []string
	var todo []volume
	for _, v := range members {
		if _, done := results[v.pv.Name]; done {
			continue
		}
		if err := b.checkAtRest(ctx, v); isFailure(err) { // before the lock, which a restore holds for long
			results[v.pv.Name] = outcome{err: err}
			continue
		}
		todo, keys = append(todo, v), append(keys, v.directory(), lockKey(repository{Volume: v.pv.Name}))
	}
	if len(todo) == 0 {
		return members, nil
	}
	release, err := b.lockGroup(ctx, first.claim.Namespace, plans, keys)
	if err != nil {
		return members, err
	}
	defer release()
	if err := fitHooks(plans, b.hooks.left(first.claim.Namespace)); err != nil {
		return members, err
	}
	j, repositories := job{Kind: jobBackup, Set: b.request.Name}, []repository{}
	for _, v := range todo {
		if err := b.checkAtRest(ctx, v); err != nil {
			return members, err
		}
		r, err := b.repositoryOf(ctx, v)
		if err != nil {
			return members, err
		}
		at, err := b.grant(ctx, r, grant{Machine: v.node(), Access: accessAppend, Pods: plans})
		if err != nil {
			return members, err
		}
		at.Directory, at.Path = v.directory(), v.path()
		j.Targets, repositories = append(j.Targets, at), append(repositories, r)
	}
	started := time.Now()
	stopClock := b.hooks.start(first.claim.Namespace, hookTime(plans))
	answer, jobErr := b.Jobs.Run(ctx, first.node(), j, func(r report) { b.showProgress(ctx, first, r) })
	stopClock()
	for i, v := range todo {
		repositories[i].Shape = v.shape()
		result, copyErr := copyAt(answer, i, jobErr)
		result.Backup.Set, result.Backup.Time = b.request.Name, started
		if copyErr = b.recordCopy(ctx, repositories[i], result, copyErr); result.Missing {
			err = errors.New(copyErr.Error()) // the next attempt starts a new repository
		} else if copyErr == nil || isFailure(copyErr) {
			results[v.pv.Name] = outcome{result.Backup, copyErr}
		} else {
			err = copyErr
		}
	}
	return members, err
}

// lockGroup acquires the locks of a group. If that has hooks, the wait counts as their time, because it
// is usually for the same hooks in an earlier backup.
func (b *backupRun) lockGroup(ctx context.Context, namespace string, plans []podPlan, keys []string) (release func(), err error) {
	if hookTime(plans) == 0 {
		return b.locks.acquire(ctx, keys...)
	}
	left := b.hooks.left(namespace)
	stopClock := b.hooks.start(namespace, left)
	defer stopClock()
	ctx, cancel := context.WithTimeoutCause(ctx, left, failf("an earlier backup of the volume is still running"))
	defer cancel()
	return b.locks.acquire(ctx, keys...)
}

// checkAtRest returns a failure if the directory of a volume is not the current one, or not for long.
func (b *backupRun) checkAtRest(ctx context.Context, v volume) error {
	op, err := b.Operations.Get(ctx, transferName(v.name()))
	if err != nil {
		return err
	}
	if op.active() {
		return failf("%w", busyError{Running: op})
	}
	now, err := b.kube.CoreV1().PersistentVolumes().Get(ctx, v.pv.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read PersistentVolume: %w", err)
	}
	if node := volumedir.NodeOf(now); node != v.node() {
		return failf("the volume has moved to node %s meanwhile", node)
	}
	return nil
}

// repositoryOf returns the repository for a new backup of a volume.
func (b *backupRun) repositoryOf(ctx context.Context, v volume) (repository, error) {
	b.mu.Lock()
	candidates := b.known[v.pv.Name]
	b.mu.Unlock()
	for _, known := range candidates {
		if known.Move != "" || known.Epoch != b.epoch.ID || !known.Location.same(b.request.To) {
			continue
		}
		r, err := b.Repositories.Get(ctx, known.Name)
		if err != nil || r.Created && r.Problem == "" {
			r.Location = b.request.To
			return r, err
		}
	}
	r, err := b.create(ctx, repository{Volume: v.pv.Name, Claim: v.name(), Shape: v.shape(), Location: b.request.To})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.known[v.pv.Name] = append(candidates, r)
	return r, err
}

// copyAt returns the result for one target of a backup job.
func copyAt(r report, i int, jobErr error) (copied, error) {
	switch {
	case jobErr != nil:
		return copied{}, jobErr
	case i >= len(r.Copies):
		return copied{}, failf("the node reported no backup")
	case r.Copies[i].Error != "":
		return r.Copies[i], failf("%s", reason(r.Copies[i].Error))
	}
	c := r.Copies[i]
	if !restic.ValidID(c.Backup.ID) || len(c.Backup.Method) > 20 || c.Backup.Bytes < 0 || c.Backup.Used < 0 {
		return copied{}, failf("the node reported an invalid backup")
	}
	return c, nil
}

// recordCopy ends the grant of a backup job, and records its result.
func (c *controller) recordCopy(ctx context.Context, r repository, result copied, copyErr error) error {
	return c.revoke(ctx, r, copyErr, func(now *repository) {
		now.Created, now.Location, now.Shape = now.Created || result.Created, r.Location, r.Shape
		if result.Missing {
			now.Problem = errNoRepository.Error()
		}
		if restic.ValidID(result.FirstPass) {
			now.Forgotten = append(now.Forgotten, result.FirstPass)
		}
		if copyErr == nil {
			now.Backups, now.Untidy = append(now.Backups, result.Backup), r.Untidy || result.FirstPass != ""
		}
	})
}
