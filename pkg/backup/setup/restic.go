package setup

import (
	"context"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// resticOfNode is what is known about restic on a node.
type resticOfNode struct {
	node    string
	needed  bool // it is a server, or has a volume to back up
	problem string
	unasked error
}

// CheckRestic returns an error if servers or nodes with volumes lack restic, and warns of other nodes.
func (c *Cluster) CheckRestic(ctx context.Context) error {
	c.Progress.Step("Looking for restic on all nodes")
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	all, err := c.volumes.Volumes(ctx)
	if err != nil {
		return err
	}
	hasVolume := map[string]bool{}
	for _, v := range all {
		if v.Wanted() {
			hasVolume[v.Node()] = true
		}
	}
	answers := fanout.Ask(ctx, c.machines, 0, func(ctx context.Context, m registry.Machine) (string, error) {
		return c.volumes.ResticProblem(ctx, m.Name)
	})
	var found []resticOfNode
	for _, a := range answers {
		m := a.Machine
		found = append(found, resticOfNode{node: m.Name, needed: m.Role == registry.Server || hasVolume[m.Name], problem: a.Value, unasked: a.Err})
	}
	return judgeRestic(found, c.Warn)
}

func judgeRestic(found []resticOfNode, warn func(string)) error {
	var lacking []error
	for _, r := range found {
		switch {
		case r.unasked != nil:
			warn(fmt.Sprintf("could not check restic on %s: %v", r.node, r.unasked))
		case r.problem == "":
		case r.needed:
			lacking = append(lacking, fmt.Errorf("node %s: %s", r.node, r.problem))
		default:
			warn(fmt.Sprintf("node %s needs restic before it gets a volume: %s; %s", r.node, r.problem, restic.InstallHint))
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	return hint.Wrap(errors.Join(lacking...), "on each of these nodes, "+restic.InstallHint+"; to leave out all volumes, use --snapshot-volumes=false")
}
