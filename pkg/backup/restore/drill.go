package restore

import (
	"context"
	"errors"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/packaging"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// CheckDrillMachine returns an error if this machine has data of a cluster that is no drill.
func CheckDrillMachine(to Target) error {
	if current, err := drill.Current(to.Paths); err != nil || current != nil {
		return err
	}
	path, err := clusterData(to)
	if err != nil || path == "" {
		return err
	}
	return hint.New("a drill needs a machine of its own, and this one has data of a cluster in "+path, "run the drill on a spare machine; if this is one, delete that data and its volumes with "+packaging.RemoveCommand()+", and install kelp again without starting it")
}

// clusterData returns the path of some data that this machine has as a server or an agent, or "".
func clusterData(to Target) (string, error) {
	paths := to.Paths
	_, joined, joinErr := membership.Read(paths)
	volumes, err := volumedir.At(paths.LocalStorage).List()
	others := volumedir.At(paths.LocalStorage).Others()
	switch {
	case joinErr != nil || err != nil:
		return "", errors.Join(joinErr, err)
	case to.Datastore.HasData() || joined || atomicfile.Exists(paths.ExternalFile):
		return paths.DataDir, nil
	case len(volumes) > 0:
		return paths.LocalStorage, nil
	case len(others) > 0:
		return others[0].Dir(), nil
	case atomicfile.Exists(paths.Identity): // the disk may not be mounted
		return paths.Identity, nil
	}
	return "", nil
}

// planDrill returns an error if the restore would mix a drill with a real cluster. For a drill it
// records the original, and treats all its machines as lost.
func (m *setup) planDrill() error {
	current, err := drill.Current(m.cfg.Paths())
	if err != nil {
		return err
	}
	inSnapshot := m.snapshot.Epoch.Drill
	switch {
	case m.opts.Drill:
	case current != nil:
		return hint.New("this machine holds a drill, which cannot become a real cluster", "pass --drill for another drill; for a real restore, delete the drill and its data with "+packaging.RemoveCommand()+", and install kelp again")
	case inSnapshot != nil:
		return hint.New("a drill has saved this snapshot, so it does not have the data of the real cluster", "restore a snapshot of the original, or pass --drill on a spare machine")
	default:
		return nil
	}
	if err := CheckDrillMachine(TargetOf(m.cfg)); err != nil {
		return err
	}
	m.drill = &fencing.Drill{Snapshot: filepath.Base(m.snapshot.File), Since: time.Now().UTC().Truncate(time.Second), Allow: m.opts.DrillAllow}
	m.original.describeTo(m.drill)
	for _, earlier := range []*fencing.Drill{current, inSnapshot} {
		if earlier != nil {
			m.drill.Original = append(m.drill.Original, earlier.Original...)
			m.drill.APIPorts = append(m.drill.APIPorts, earlier.APIPorts...)
		}
	}
	m.drill.Original = slices.Compact(slices.SortedFunc(slices.Values(m.drill.Original), netip.Prefix.Compare))
	m.drill.APIPorts = slices.Compact(slices.Sorted(slices.Values(m.drill.APIPorts)))
	m.report.Drill = m.drill
	m.opts.RemoveAgents = true
	// The volumes of an earlier drill prove nothing about this snapshot.
	m.opts.RollBackVolumes = current != nil
	return nil
}

// describeTo adds the addresses and ports of the original to a drill.
func (o original) describeTo(d *fencing.Drill) {
	for _, m := range o.machines {
		if m.State == registry.Evicted { // another system may have its address by now
			continue
		}
		for _, host := range o.hostsOf(m) {
			if address, err := netip.ParseAddr(host); err == nil {
				d.Original = append(d.Original, netip.PrefixFrom(address, address.BitLen()))
			}
		}
		if m.Role == registry.Server {
			_, port := o.apiOf(m)
			d.APIPorts = append(d.APIPorts, port)
		}
	}
	for _, r := range o.settings.Network.LoadBalancerAddresses {
		d.Original = append(d.Original, r.Prefix)
	}
}

// checkIsolation returns an error if the restore is a drill that this machine cannot isolate.
func (m *setup) checkIsolation(ctx context.Context) error {
	if m.drill == nil {
		return nil
	}
	if err := drill.CheckConfig(m.cfg); err != nil {
		return err
	}
	return drill.NewFirewall(*m.drill, m.cfg).Check(ctx)
}

// forDrill leaves out the old settings that lead to the original or its systems. It adds the labels of
// all its nodes, so that their DaemonSets run here.
func (p *settingsPlan) forDrill(labels []string) {
	const reason = "this is a drill"
	without := drill.WithoutIdentity(p.old)
	for _, c := range config.Diff(without, nil, p.old, nil) {
		p.leaveOut(c.Setting, c.New, reason)
	}
	p.old = without
	p.old.Args.APIServer = slices.DeleteFunc(p.old.Args.APIServer, func(argument string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(argument, "-"), "=")
		leadsOutside := strings.HasPrefix(name, "audit-webhook-") || name == "egress-selector-config-file" || name == "tracing-config-file"
		if leadsOutside {
			p.leaveOut("args.apiserver", argument, reason)
		}
		return leadsOutside
	})
	for _, label := range labels {
		p.old.Node.Labels = withLabel(p.old.Node.Labels, label)
	}
}
