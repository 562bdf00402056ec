package limits

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// interval is the time between two checks. A move to a root cgroup is noticed at once.
	interval = 30 * time.Second
	// settle lets systemd move all processes before the check.
	settle = 300 * time.Millisecond
	// mostNotices is how many notices can wait for the API. The log has the others, too.
	mostNotices = 500
)

// Keeper gives containers their limits back. Set the exported fields, and call During.
type Keeper struct {
	Bundles string // the directory with the bundles of containers
	Socket  string // of containerd
	// Announce tells the owner of a pod. It may block until ctx is done.
	Announce func(context.Context, Notice)

	hierarchies []hierarchy
	known       map[string]container // by their IDs
	notices     chan Notice
	stops       stops
}

// During restores the limits, and then keeps them while it calls run, which runs containerd. At its start,
// containerd forgets a container if its shim finds the cgroup empty, and the kubelet starts a second copy.
// The shim of this release never says so, but those of earlier ones run until their pods end.
func (k *Keeper) During(ctx context.Context, run func(context.Context) error) error {
	var err error
	if k.hierarchies, err = mountedHierarchies(); err != nil {
		return err
	}
	k.notices = make(chan Notice, mostNotices)
	_, _ = k.restoreAll(ctx) // The loop repeats it at once, and handles what has failed.

	var wg sync.WaitGroup
	defer wg.Wait()
	keeping, cancel := context.WithCancel(ctx)
	defer cancel()
	moved := wakeup.New()
	wg.Go(func() { k.announceAll(keeping) })
	wg.Go(func() {
		if err := watchRoots(keeping, k.hierarchies, moved.Send); err != nil {
			log.G(ctx).WithError(err).WithField("retry", interval).Warn("failed to watch cgroups, checking them periodically")
		}
	})
	wg.Go(func() {
		loop := poll.Loop{Every: interval, Changed: moved, Settle: settle, Warning: "failed to check cgroups of containers"}
		_ = loop.Run(keeping, func(ctx context.Context) error { return k.check(ctx, &wg) }) // no error is permanent
	})
	return run(ctx)
}

// check reports the containers whose limits it cannot restore, and stops them in the group.
func (k *Keeper) check(ctx context.Context, group *sync.WaitGroup) error {
	unlimited, err := k.restoreAll(ctx)
	if err != nil {
		return err
	}
	var problems []error
	for _, o := range unlimited {
		cause := fmt.Sprintf("container %s runs without its limits: %v", o.container, o.err)
		problems = append(problems, health.Problem{Code: health.LimitsLost, Object: o.String(), Cause: cause})
		if k.stops.allow(o.container, time.Now()) {
			group.Go(func() { k.replace(ctx, o) })
		}
	}
	health.Report(ctx, health.LimitsLost, errors.Join(problems...))
	return nil
}

// restoreAll returns the containers that still lack limits.
func (k *Keeper) restoreAll(ctx context.Context) (unlimited []outcome, err error) {
	outcomes, err := restore(k.containers(), k.hierarchies)
	for _, o := range outcomes {
		switch {
		case o.name == "": // A sandbox only sleeps.
		case o.err != nil:
			unlimited = append(unlimited, o)
		default:
			reason := "another program had moved it out of its cgroups (" + strings.Join(o.controllers, ", ") + ")"
			log.G(ctx).WithField("name", o.String()).WithField("reason", reason).Warn("restored limits of container")
			k.notify(Notice{Pod: o.pod, Reason: "LimitsRestored", Message: "Restored the limits of container " + o.name + ": " + reason})
		}
	}
	return unlimited, err
}

// containers reads each bundle once.
func (k *Keeper) containers() []container {
	entries, _ := os.ReadDir(k.Bundles) // It is missing before the first pod.
	current := map[string]container{}
	for _, e := range entries {
		c, found := k.known[e.Name()]
		if !found {
			c, found = readContainer(filepath.Join(k.Bundles, e.Name()))
		}
		if found {
			current[c.id] = c
		}
	}
	k.known = current
	return slices.Collect(maps.Values(current))
}
