package machines

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// EphemeralOptions configure Ephemeral.
type EphemeralOptions struct {
	Connect   func() (kubernetes.Interface, error)
	Nodes     *nodecache.Cache
	Documents *state.Store
	Machines  *registry.Cache
	// Responds reports whether a machine runs at one of its registered addresses.
	Responds func(context.Context, registry.Machine, netip.Addr) bool
	// Transferring returns the nodes from or to which a volume is being moved.
	Transferring func(context.Context, *state.Store) ([]string, error)
}

// Ephemeral removes the machines that joined with an ephemeral token when they are gone.
type Ephemeral struct {
	opts     EphemeralOptions
	message  *latest.Value[string]
	now      func() time.Time
	interval time.Duration // between two checks, which read only caches unless a machine is due
}

// NewEphemeral returns an Ephemeral.
func NewEphemeral(opts EphemeralOptions) *Ephemeral {
	return &Ephemeral{opts: opts, message: latest.Of(""), now: time.Now, interval: 10 * time.Second}
}

// Message names the ephemeral machines that are unreachable, and says why they stay. It can be "".
func (e *Ephemeral) Message() string {
	text, _, _ := e.message.Peek()
	return text
}

// Run removes ephemeral machines after five minutes without contact, until ctx ends. It does nothing
// while the cluster has none.
func (e *Ephemeral) Run(ctx context.Context) error {
	defer e.message.Set("")
	r := &remover{Ephemeral: e, silence: silence{trusted: e.now()}}
	return poll.Loop{Every: e.interval, Warning: "failed to remove ephemeral machine"}.Run(ctx, func(ctx context.Context) error {
		for {
			list, more, _ := e.opts.Machines.Ephemeral(ctx) // fails only when ctx is done
			if len(list) > 0 {
				return r.check(ctx, list)
			}
			e.message.Set("")
			r.group = lostGroup{}
			select {
			case <-ctx.Done():
				return nil
			case <-more:
			}
		}
	})
}

// remover is the state of one Run.
type remover struct {
	*Ephemeral
	silence silence
	group   lostGroup
	// kept are the machines that are due but have volumes, with the time of that finding. They can stay
	// for weeks, so it is not repeated at each check.
	kept map[incarnation]time.Time
}

// check removes the machines that are due.
func (r *remover) check(ctx context.Context, list []registry.Machine) error {
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	c, err := r.observe(ctx)
	if err != nil {
		return err
	}
	now, before := r.now(), r.kept
	r.kept = map[incarnation]time.Time{}
	silent, due := r.silence.observe(list, c.nodes, now)
	if r.group.observe(silent, c.nodes, now) {
		due = silent
	}
	var failed []error
	for _, m := range due {
		if at, known := before[incarnationOf(m)]; known && now.Sub(at) < time.Minute {
			r.kept[incarnationOf(m)] = at
			continue
		}
		if c.responds(ctx, m) {
			r.silence.since[incarnationOf(m)] = now
			continue
		}
		switch err := c.remove(ctx, m, silenceLimit, "no contact for five minutes"); {
		case errors.Is(err, errVolumes):
			r.kept[incarnationOf(m)] = now
		case err != nil && !errors.Is(err, errHeard):
			failed = append(failed, fmt.Errorf("node %s: %w", m.Name, err))
		}
	}
	r.message.Set(r.describe(silent, mostUnreachable(c.nodes)))
	return errors.Join(failed...)
}

// describe says what happens to the machines that are unreachable.
func (r *remover) describe(silent []registry.Machine, paused bool) string {
	var waiting, kept, parts []string
	for _, m := range silent {
		if _, has := r.kept[incarnationOf(m)]; has {
			kept = append(kept, m.Name)
		} else {
			waiting = append(waiting, m.Name)
		}
	}
	switch {
	case len(waiting) > 0 && paused:
		parts = append(parts, "not removed while most nodes are unreachable: "+someOf(waiting))
	case len(waiting) > 0:
		parts = append(parts, "to be removed after five minutes without contact: "+someOf(waiting))
	}
	if len(kept) > 0 {
		parts = append(parts, "not removed because of their volumes: "+someOf(kept))
	}
	return strings.Join(parts, "; ")
}

func someOf(names []string) string {
	const most = 5
	if len(names) > most {
		names = append(slices.Clone(names[:most]), fmt.Sprintf("and %d more", len(names)-most))
	}
	return strings.Join(names, ", ")
}
