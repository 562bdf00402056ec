package judge

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

// linkShortages connects what machines report about their disks with the victims of a shortage. A warning about a
// shortage becomes a problem if it has victims, because only a problem can have effects. The culprits come first.
func linkShortages(e observe.Evidence, findings []issue.Issue) []issue.Issue {
	var shortages, culprits []issue.Fact
	for _, node := range machineNames(e) {
		shortages = append(shortages, diskLow(node))
		for _, r := range []issue.Resource{issue.Space, issue.Memory, issue.Processes} {
			shortages = append(shortages, issue.Lacks(node, r))
			culprits = append(culprits, issue.Culprit(node, r))
		}
	}
	list := make([]issue.Issue, len(findings))
	hasVictims := map[issue.Fact]bool{}
	for i, f := range findings {
		list[i] = ofDisk(e, f)
		isOnlyForecast := f.Code != "" && !f.InApplications && f.Level == issue.Warning // a machine's own warning about the same disk
		for _, need := range list[i].Needs {
			hasVictims[need] = hasVictims[need] || !isOnlyForecast
		}
	}
	var volumes, pods, rest []issue.Issue
	for _, f := range list {
		isShown := func(fact issue.Fact) bool { return f.Proves(fact) && hasVictims[fact] }
		if f.Level == issue.Warning && slices.ContainsFunc(shortages, isShown) {
			f.Level = issue.Problem
		}
		switch {
		case f.Code == health.VolumeFillsDisk:
			volumes = append(volumes, f)
		case f.Code == health.DatastoreGrowsFast, slices.ContainsFunc(culprits, f.Proves):
			pods = append(pods, f)
		default:
			rest = append(rest, f)
		}
	}
	return slices.Concat(volumes, pods, rest)
}

// ofDisk returns a finding about the space of a machine with what it shows and follows from.
func ofDisk(e observe.Evidence, f issue.Issue) issue.Issue {
	machines := []string{cmp.Or(f.Reporter, e.Config.Node.Name)}
	for _, other := range f.Others { // several machines report the same
		machines = append(machines, other.Name)
	}
	for _, name := range machines {
		lacks := issue.Lacks(name, issue.Space)
		culprit := issue.Culprit(name, issue.Space)
		switch f.Code {
		case health.VolumeFillsDisk:
			f = f.Shows(lacks, culprit, issue.VolumeHeld(f.Object))
		case health.DiskLow:
			f = f.Shows(lacks, diskLow(name)).Follows(culprit)
		case health.DiskFull:
			f = f.Shows(lacks).Follows(culprit, diskLow(name))
		case health.DiskFilling:
			f = f.Follows(culprit)
		case health.DatastoreDiskLow, health.DatastoreReadOnly:
			f = f.Follows(lacks)
		}
	}
	return f
}

// diskLow is the fact that a machine has measured what fills its disk. Its other findings about that disk do not say that.
func diskLow(machine string) issue.Fact { return issue.Fact("low disk of " + machine) }

// machineNames returns the name of this machine and those of all nodes.
func machineNames(e observe.Evidence) []string {
	names := []string{e.Config.Node.Name}
	for i := range e.Cluster.Nodes {
		names = append(names, e.Cluster.Nodes[i].Name)
	}
	return names
}
