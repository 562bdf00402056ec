package leader

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// askMachines describes all servers and some other machines, and returns their Nodes, too.
func (p *pairs) askMachines(ctx context.Context, names sets.Set[string], dead []string) (map[string]standby.Machine, map[string]*corev1.Node, error) {
	members, err := registry.List(ctx, p.Documents)
	if err != nil {
		return nil, nil, err
	}
	servers := sets.New[string]()
	for _, m := range members {
		if m.Role == registry.Server && m.State != registry.Evicted {
			servers.Insert(m.Name)
		}
	}
	var mu sync.Mutex
	found := map[string]standby.Machine{}
	nodes := map[string]*corev1.Node{}
	var asking errgroup.Group
	asking.SetLimit(32)
	for name := range names.Union(servers) {
		asking.Go(func() error {
			m, node, err := p.askMachine(ctx, name, slices.Contains(dead, name))
			m.Server = servers.Has(name)
			mu.Lock()
			defer mu.Unlock()
			found[name] = m
			nodes[name] = node
			return err
		})
	}
	err = asking.Wait()
	return found, nodes, err
}

// askMachine returns a machine, and its Node or nil.
func (p *pairs) askMachine(ctx context.Context, name string, dead bool) (m standby.Machine, node *corev1.Node, err error) {
	m = standby.Machine{Name: name, Alive: p.failover.Reached(name), Err: job.ErrUnreachable}
	m.Left, err = p.Gone(ctx, name)
	if err != nil || m.Left || dead {
		return m, nil, err
	}
	node, err = p.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		node = nil
	case err != nil:
		return m, nil, fmt.Errorf("read node %s: %w", name, err)
	case nodefacts.Unreachable(node) && !m.Alive:
		m.Lost = machines.IsLost(node)
		return m, node, nil
	}
	limited, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	m.Survey, m.Err = p.SurveyStandbys(limited, name)
	return m, node, nil
}
