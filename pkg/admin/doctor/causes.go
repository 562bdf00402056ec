package doctor

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// subjectServers is the subject of what other servers report.
const subjectServers = "servers"

// fact is something that does not work, and that other findings can depend on.
type fact string

// The facts about this machine. Those about other machines are made by machineDown and nodeDown.
const (
	diskUnusable   fact = "disk"
	addressAwaited fact = "address"
	kelpDown       fact = "kelp"
	datastoreDown  fact = "datastore"
	apiDown        fact = "api"
	runtimeDown    fact = "containerd"
	kubeletDown    fact = "kubelet"
	noReadyNode    fact = "nodes"
	podNetwork     fact = "pod network"
)

func machineDown(name string) fact { return fact("machine " + name) }

func nodeDown(name string) fact { return fact("node " + name) }

// shows returns the finding as the evidence of facts.
func (f Finding) shows(facts ...fact) Finding {
	f.facts = append(slices.Clone(f.facts), facts...)
	return f
}

// follows returns the finding as a consequence of each of these facts.
func (f Finding) follows(facts ...fact) Finding {
	f.needs = append(slices.Clone(f.needs), facts...)
	return f
}

// about returns the finding as a consequence of a machine that is down.
func (f Finding) about(machine string) Finding { return f.follows(machineDown(machine)) }

// ofComponent returns the finding about a component of this machine with what it shows and follows from.
// A component that has failed has an error of its own.
func (f Finding) ofComponent(c supervisor.Status) Finding {
	own := c.HasFailed()
	switch c.Name {
	case names.Containerd:
		return f.shows(runtimeDown).follows(diskUnusable)
	case names.Datastore:
		return f.follows(diskUnusable, datastoreDown)
	case names.APIServer:
		return f.follows(datastoreDown)
	case names.Kubelet:
		if f = f.shows(kubeletDown); !own {
			f = f.follows(runtimeDown)
		}
	case names.Images, names.NetworkPolicy:
		f = f.follows(runtimeDown)
	}
	if own {
		return f
	}
	if c.State == supervisor.Starting && slices.Contains([]string{names.Network, names.KubeProxy, names.NetworkPolicy}, c.Name) {
		f = f.follows(kubeletDown) // they wait for the Node
	}
	return f.follows(datastoreDown, apiDown)
}

// needsOfSubjects are the facts that explain any problem of a subject.
var needsOfSubjects = map[string][]fact{
	subjectAPI:         {kelpDown, datastoreDown},
	subjectControllers: {datastoreDown},
	subjectDNS:         {noReadyNode},
}

// causesFirst moves each problem that follows from another one into the effects of that one. Problems
// with effects come first.
func (r Report) causesFirst(e Evidence) Report {
	list := withoutFalseDiskSpeed(e, slices.Clone(r.Findings))
	for i, f := range list {
		if f.Level == Problem {
			list[i] = f.follows(needsOfSubjects[f.Subject]...)
		}
		if f.Level == Warning && f.Subject == subjectFirewall {
			list[i] = f.follows(pathBlocked)
		}
		if f.Level == Problem && isDiskCheck(f) {
			list[i] = f.shows(diskUnusable)
		}
	}
	causes := make([]int, len(list))
	for i := range list {
		causes[i] = rootCause(list, i)
	}
	for i, cause := range causes {
		if cause != i {
			list[cause].Effects = append(list[cause].Effects, list[i])
		}
	}
	r.Findings = nil
	for i, f := range list {
		if causes[i] == i {
			r.Findings = append(r.Findings, f)
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(min(1, len(b.Effects)), min(1, len(a.Effects))) })
	return r
}

// rootCause returns the index of the problem at the start of the chain that leads to a finding, which can
// be the finding itself. Findings that explain each other all stay.
func rootCause(list []Finding, of int) int {
	at := of
	for range list {
		next := -1
		for i, f := range list {
			if i != at && next < 0 && f.Level == Problem && slices.ContainsFunc(f.facts, func(x fact) bool { return slices.Contains(list[at].needs, x) }) {
				next = i
			}
		}
		if next < 0 {
			return at
		}
		at = next
	}
	return of
}
