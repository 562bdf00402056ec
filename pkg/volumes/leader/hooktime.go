package leader

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// namespaceHookTime is how long the hooks of one namespace may delay a backup. It has room for a pre
// and a post hook with the longest timeout.
const namespaceHookTime = 2 * hook.MaxTimeout

var errHookTime = job.Failf("the hooks of its namespace need more than %.0f hours in one backup: shorten them", namespaceHookTime.Hours())

// hookClock measures how long the hooks of each namespace have delayed a backup. Time in which they
// run on several nodes counts once. It is safe for concurrent use.
type hookClock struct {
	now func() time.Time

	mu      sync.Mutex
	periods map[string][]*period // by namespace, in the order of their starts
}

type period struct{ start, end time.Time }

func newHookClock(now func() time.Time) *hookClock {
	return &hookClock{now: now, periods: map[string][]*period{}}
}

// start counts the time until stop is called, but at most limit.
func (c *hookClock) start(namespace string, limit time.Duration) (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	p := &period{start: now, end: now.Add(limit)}
	c.periods[namespace] = append(c.periods[namespace], p)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		p.end = earliest(p.end, c.now())
	}
}

// left returns the time that the hooks of a namespace still have.
func (c *hookClock) left(namespace string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	left, now := namespaceHookTime, c.now()
	var counted time.Time // up to when
	for _, p := range c.periods[namespace] {
		if p.start.After(counted) {
			counted = p.start
		}
		end := earliest(p.end, now)
		if end.After(counted) {
			left -= end.Sub(counted)
			counted = end
		}
	}
	return left
}

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

// hookTime returns how long the hooks of pods can take together.
func hookTime(plans []hook.Plan) (sum time.Duration) {
	for _, h := range hook.All(plans) {
		sum += h.Timeout
	}
	return sum
}

// fitHooks shortens the longest timeouts of pods until all fit into the time that is left. It fails
// rather than go below the default, because a post hook that is killed may leave a database locked.
func fitHooks(plans []hook.Plan, left time.Duration) error {
	hooks := hook.All(plans)
	slices.SortFunc(hooks, func(a, b *hook.Hook) int { return cmp.Compare(a.Timeout, b.Timeout) })
	for i, h := range hooks {
		share := (left / time.Duration(len(hooks)-i)).Truncate(time.Second)
		if share < min(h.Timeout, hook.DefaultTimeout) {
			return errHookTime
		}
		if share < h.Timeout {
			h.Timeout = share
			h.Name += " (with its share of the time for the hooks of its namespace)"
		}
		left -= h.Timeout
	}
	return nil
}

// inTurns returns the volumes of a node in the order of their backups. Those without hooks come first.
// The others are sorted by when they would be done if their namespace had the node to itself.
func inTurns(list []volumes.Volume, pods []corev1.Pod) []volumes.Volume {
	podsIn := map[string][]corev1.Pod{}
	for _, pod := range pods {
		podsIn[pod.Namespace] = append(podsIn[pod.Namespace], pod)
	}
	own := map[volumes.Volume]time.Duration{}
	for _, v := range list {
		// A group with an invalid annotation has no plans, and fails at once.
		_, plans, _ := groupOf(append([]volumes.Volume{v}, list...), podsIn[v.Claim.Namespace])
		own[v] = hookTime(plans)
	}
	sorted := slices.Clone(list)
	slices.SortStableFunc(sorted, func(a, b volumes.Volume) int { return cmp.Compare(own[a], own[b]) })
	done := maps.Clone(own)
	used := map[string]time.Duration{}
	for _, v := range sorted {
		used[v.Claim.Namespace] += own[v]
		done[v] = used[v.Claim.Namespace]
	}
	slices.SortStableFunc(sorted, func(a, b volumes.Volume) int { return cmp.Compare(done[a], done[b]) })
	return sorted
}
