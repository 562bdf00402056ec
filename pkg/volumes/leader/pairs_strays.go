package leader

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// retireStrays moves the copies without a record to the trash. The restore of an older snapshot leaves such copies.
func (p *pairs) retireStrays(ctx context.Context, seen observation, records []standby.Record) error {
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	var strays []standby.Pair
	for _, m := range seen.machines {
		p.searched[m.Name] = p.searched[m.Name] || m.Responds()
		for id, found := range m.Replicas {
			if !slices.ContainsFunc(records, func(r standby.Record) bool { return r.ID == id }) {
				found.Standby = m.Name
				strays = append(strays, found.Pair)
				p.searched[m.Name] = false
			}
		}
	}
	if len(strays) == 0 {
		return nil
	}
	machines, err := p.askOtherMachines(ctx, seen.machines)
	if err != nil {
		return err
	}
	var failed []error
	for _, stray := range strays {
		if reason, isKnown := reasonForStray(stray, machines); isKnown {
			failed = append(failed, p.retire(ctx, machines, stray, reason))
		}
	}
	return errors.Join(failed...)
}

// askOtherMachines returns the known machines together with all others. The cluster has forgotten which machines
// had the volume of a stray copy.
func (p *pairs) askOtherMachines(ctx context.Context, known map[string]standby.Machine) (map[string]standby.Machine, error) {
	members, err := registry.List(ctx, p.Documents)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, m := range members {
		if _, isKnown := known[m.Name]; !isKnown {
			names = append(names, m.Name)
		}
	}
	machines, err := p.askEach(ctx, names, "")
	if err != nil {
		return nil, err
	}
	maps.Copy(machines, known)
	return machines, nil
}

// reasonForStray returns the reason with which a copy without a record goes to the trash. The copy can expire
// only if its volume still exists. The reason is not known while a silent machine could change it.
func reasonForStray(stray standby.Pair, machines map[string]standby.Machine) (reason volumedir.Reason, isKnown bool) {
	primary := machines[stray.Primary]
	if !primary.Responds() {
		return volumedir.NodeLost, !mayRespondLater(primary)
	}
	if subvolume, present := primary.Volumes[stray.Directory]; present && subvolume == stray.Subvolume {
		return volumedir.StandbyEnded, true
	}
	isKnown = true
	for _, m := range machines {
		for directory := range m.Volumes {
			hasMoved := m.Name != stray.Primary && volumedir.VolumeOf(directory) == volumedir.VolumeOf(stray.Directory)
			if hasMoved {
				return volumedir.StandbyEnded, true
			}
		}
		isKnown = isKnown && !mayRespondLater(m)
	}
	return volumedir.NodeLost, isKnown
}

// mayRespondLater reports whether a machine of the cluster is silent, and nobody has given it up.
func mayRespondLater(m standby.Machine) bool {
	return m.Name != "" && !m.Responds() && !m.Answered && !m.Left && !m.Lost
}

func (p *pairs) hasSearched(seen observation) bool {
	for _, m := range seen.machines {
		if m.Server && !m.Left && !p.searched[m.Name] {
			return false
		}
	}
	return true
}
