package pids

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kubernetes/pkg/apis/scheduling"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// The reasons of the events about pods.
const (
	// NearLimit says that a pod is at or near its own limit.
	NearLimit = "ProcessLimit"
	// Shortage says that the pods together have no processes left, and that this pod has the most.
	Shortage = "ProcessShortage"
)

const (
	// Repeat is the time after which an event is repeated while it is true.
	Repeat = 45 * time.Second
	// podInterval is the time between two checks of each pod.
	podInterval = 10 * time.Second
	// shortageInterval is the time between two checks of the sum, which read only two files.
	shortageInterval = 2 * time.Second
	// lowerLimitLasts is how long after the last shortage a pod gets the default back. It may not have been the cause.
	lowerLimitLasts = 10 * time.Minute
)

// Node is what a Guard needs of the kubelet and the runtime.
type Node interface {
	// Pod returns nil for a pod that is not known.
	Pod(types.UID) *corev1.Pod
	SetLimit(ctx context.Context, cgroup string, limit int64) error
	StopContainer(ctx context.Context, id string) error
	// Warn records an event.
	Warn(ctx context.Context, p *corev1.Pod, reason, message string)
}

// Guard watches the processes of the pods on a node.
type Guard struct {
	Node   Node
	Root   fs.FS
	Cgroup string // that of all pods
	// Default is the limit of a pod, or 0 if the user has chosen the limit. The Guard then only reports.
	Default int64

	lastShortage *atomic.Pointer[time.Time] // or the start
}

// Run watches the pods until ctx ends.
func (g Guard) Run(ctx context.Context) {
	g.lastShortage = &atomic.Pointer[time.Time]{}
	g.lastShortage.Store(new(time.Now()))
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		told := warnings{}
		loop := poll.Loop{Every: shortageInterval, Warning: "failed to make room for processes of pods"}
		_ = loop.Run(ctx, func(ctx context.Context) error { return g.makeRoom(ctx, told) }) // no error is permanent
	})
	told := warnings{}
	loop := poll.Loop{Every: podInterval, Warning: "failed to limit processes of running pods"}
	_ = loop.Run(ctx, func(ctx context.Context) error { return g.checkPods(ctx, told) })
}

// checkPods reports the pods that are near a limit. It gives the default to those that have started without it, because
// the kubelet sets a limit only when it creates a pod, and back to those that a past shortage has limited.
func (g Guard) checkPods(ctx context.Context, told warnings) error {
	var errs []error
	isCalm := time.Since(*g.lastShortage.Load()) >= lowerLimitLasts
	for _, p := range readPods(g.Root, g.Cgroup) {
		mayRise := isCalm && p.limit < g.Default
		differs := p.limit > g.Default || mayRise
		if g.Default > 0 && differs && p.current > 0 {
			errs = append(errs, g.Node.SetLimit(ctx, p.cgroup, g.Default))
		}
		u, isNear := p.nearLimit()
		if !isNear {
			continue
		}
		message := fmt.Sprintf("it uses %d processes and threads, and the limit of the pod is %d", u.current, u.limit)
		if u.cgroup != p.cgroup {
			message = fmt.Sprintf("a container uses %d processes and threads, and its limit, usually systemd's DefaultTasksMax, is %d", u.current, u.limit)
		}
		known := g.Node.Pod(p.uid)
		if known != nil && told.isDue(p.uid, time.Now()) {
			g.Node.Warn(ctx, known, NearLimit, message)
		}
	}
	return errors.Join(errs...)
}

// makeRoom stops the largest container of the largest workload if the pods together have no processes left. It halves
// the limit of its pod, so that the restarted container cannot take them again.
func (g Guard) makeRoom(ctx context.Context, told warnings) error {
	all := readUse(g.Root, g.Cgroup)
	if !all.reaches(fullPercent) {
		return nil
	}
	g.lastShortage.Store(new(time.Now()))
	largest, known, ofWorkload := g.largestOfLargestWorkload()
	if known == nil {
		return nil
	}
	message := fmt.Sprintf("it used %d of the %d processes and threads that the node has for all pods", largest.current, all.limit)
	isCritical := ptr.Deref(known.Spec.Priority, 0) >= scheduling.SystemCriticalPriority
	id := largest.largestContainer()
	if g.Default == 0 || isCritical || id == "" || ofWorkload < all.limit/10 { // the end of a small one would not help
		if told.isDue(largest.uid, time.Now()) {
			g.Node.Warn(ctx, known, Shortage, message)
		}
		return nil
	}
	limit := largest.current / 2
	if err := g.Node.SetLimit(ctx, largest.cgroup, limit); err != nil {
		return err
	}
	if err := g.Node.StopContainer(ctx, id); err != nil {
		return err
	}
	log.G(ctx).WithField("name", known.Namespace+"/"+known.Name).WithField("reason", message).Warn("stopped container of pod with the most processes")
	g.Node.Warn(ctx, known, Shortage, fmt.Sprintf("%s; kelp has stopped its largest container, and limited the pod to %d", message, limit))
	return nil
}

// largestOfLargestWorkload returns the largest pod of the controller whose pods have the most processes, and their sum.
// Many small replicas can outweigh the largest pod.
func (g Guard) largestOfLargestWorkload() (largest pod, known *corev1.Pod, sum int64) {
	type workload struct {
		largest pod
		known   *corev1.Pod
		sum     int64
	}
	all := map[types.UID]*workload{}
	most := &workload{}
	for _, p := range readPods(g.Root, g.Cgroup) {
		object := g.Node.Pod(p.uid)
		if object == nil {
			continue
		}
		key := p.uid
		owner := metav1.GetControllerOf(object)
		if owner != nil && owner.Kind != "Node" {
			key = owner.UID
		}
		if all[key] == nil {
			all[key] = &workload{largest: p, known: object}
		}
		all[key].sum += p.current
		if all[key].sum > most.sum {
			most = all[key]
		}
	}
	return most.largest, most.known, most.sum
}

// warnings contains the time of the last event of each pod.
type warnings map[types.UID]time.Time

// isDue reports whether a pod needs a new event, and notes that it gets one.
func (w warnings) isDue(uid types.UID, now time.Time) bool {
	for other, last := range w {
		if now.Sub(last) >= Repeat {
			delete(w, other)
		}
	}
	if _, isRecent := w[uid]; isRecent {
		return false
	}
	w[uid] = now
	return true
}
