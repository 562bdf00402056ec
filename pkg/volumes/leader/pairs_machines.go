package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// askMachines describes all servers and some other machines.
func (p *pairs) askMachines(ctx context.Context, names sets.Set[string], dead string) (map[string]standby.Machine, error) {
	members, err := registry.List(ctx, p.Documents)
	if err != nil {
		return nil, err
	}
	servers := sets.New[string]()
	for _, m := range members {
		if m.Role == registry.Server && m.State != registry.Evicted {
			servers.Insert(m.Name)
		}
	}
	found, err := p.askEach(ctx, sets.List(names.Union(servers)), dead)
	if err != nil {
		return nil, err
	}
	for name, m := range found {
		m.Server = servers.Has(name)
		found[name] = m
	}
	p.noteUnattended(found, time.Now())
	return found, nil
}

// askEach describes the machines with these names.
func (p *pairs) askEach(ctx context.Context, names []string, dead string) (map[string]standby.Machine, error) {
	answers := fanout.Ask(ctx, names, 0, func(ctx context.Context, name string) (standby.Machine, error) {
		return p.askMachine(ctx, name, name == dead)
	})
	found := map[string]standby.Machine{}
	for _, a := range answers {
		if a.Err != nil {
			return nil, a.Err
		}
		found[a.Machine] = a.Value
	}
	return found, nil
}

// noteUnattended sets Machine.Unattended from the earlier passes.
func (p *pairs) noteUnattended(found map[string]standby.Machine, now time.Time) {
	since := map[string]time.Time{}
	for name, m := range found {
		if m.Alive && !m.Responds() {
			since[name] = cmp.Or(p.unattended[name], now)
			m.Unattended = now.Sub(since[name])
			found[name] = m
		}
	}
	p.unattended = since
}

// askMachine describes a machine. Its own silence is in Machine.Err; the error is one of the cluster.
func (p *pairs) askMachine(ctx context.Context, name string, dead bool) (m standby.Machine, err error) {
	m = standby.Machine{Name: name, Alive: p.failover.Reached(name), Err: job.ErrUnreachable}
	m.Left, err = p.Gone(ctx, name)
	if err != nil || m.Left || dead {
		return m, err
	}
	node, err := p.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		return m, fmt.Errorf("read node %s: %w", name, err)
	case nodefacts.Unreachable(node) && !m.Alive:
		m.Lost = machines.IsLost(node)
		return m, nil
	}
	limited, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	m.Survey, m.Err = p.SurveyStandbys(limited, name)
	m.Answered = job.IsFailure(m.Err) || errors.Is(m.Err, standby.ErrDiskDead)
	return m, nil
}
