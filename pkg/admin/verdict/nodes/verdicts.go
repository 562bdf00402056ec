package nodes

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// Judge returns a verdict for each Node.
func Judge(e evidence.Evidence) (list []verdict.Verdict) {
	e.Config.Node.Name = "" // the verdict is the same on each machine
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		v := verdict.Verdict{Category: verdict.Machine, Kind: "Node", Name: n.Name, State: verdict.Ready}
		code := verdict.NodePressure
		if !nodefacts.Ready(n) || evidence.IsDown(e, n) {
			v.State = verdict.Failing
			code = verdict.NodeLost
		}
		problems := slices.DeleteFunc(checkNode(e, n), func(f finding.Finding) bool { return f.Level != finding.Problem })
		if len(problems) > 0 {
			v.Findings = finding.Merge(code, n.Name, problems...)
		}
		if len(problems) > 0 && v.State == verdict.Ready {
			v.State = verdict.Degraded
		}
		list = append(list, v)
	}
	return list
}

// CheckMachines reports the problems of other machines. It shows none of their advice, which root would
// paste on a server.
func CheckMachines(e evidence.Evidence) []finding.Finding {
	var found finding.Groups
	for _, name := range slices.Sorted(maps.Keys(e.Machines)) {
		hasFinding := slices.ContainsFunc(e.Peers, func(p reach.Peer) bool { return p.Name == name })
		for _, p := range e.Machines[name] {
			ofComponent := p.Code == health.ComponentFailed || p.Code == health.ComponentNotReady
			if hasFinding && ofComponent {
				continue
			}
			cause, _, _ := strings.Cut(p.Cause, "\n")
			f := finding.NewWarning(finding.SubjectNodes, fmt.Sprintf("%s reports %s for %s", name, p.Code, p.Object), cause, suggest.On(name, "kelp doctor"))
			f.Name = name
			found.Add(string(p.Code)+" "+p.Object, f.About(name).Follows(finding.NodeDown(name), finding.DatastoreDown))
		}
	}
	return found.Findings()
}

// CheckDisks reports the disks of this machine that are filling.
func CheckDisks(e evidence.Evidence) (list []finding.Finding) {
	for _, p := range e.Disks {
		list = append(list, finding.NewWarning(finding.SubjectKelp, p.Object+": "+p.Cause, "", p.Remedy).Of(p).Follows(finding.DiskUnusable))
	}
	return list
}
