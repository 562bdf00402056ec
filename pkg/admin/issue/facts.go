package issue

import (
	"cmp"
	"slices"
)

// Fact is something that does not work, and that other findings can depend on.
type Fact string

// The facts about this machine. Those about other machines are made by MachineDown and NodeDown.
const (
	DiskUnusable   Fact = "disk"
	DiskHangs      Fact = "hanging disk"
	AddressAwaited Fact = "address"
	KelpDown       Fact = "kelp"
	DatastoreDown  Fact = "datastore"
	APIDown        Fact = "api"
	RuntimeDown    Fact = "containerd"
	KubeletDown    Fact = "kubelet"
	NoReadyNode    Fact = "nodes"
	PodNetwork     Fact = "pod network"
)

// PathBlocked is the fact that pods of this node cannot reach what they need.
const PathBlocked Fact = "path"

// GatewayDown is the fact that no pod of the gateway is ready.
const GatewayDown Fact = "gateway"

// MachineDown is the fact that a machine does not respond.
func MachineDown(name string) Fact { return Fact("machine " + name) }

// DirectoryHangs is the fact that the disk of a directory of this machine does not respond.
func DirectoryHangs(dir string) Fact { return Fact("directory " + dir) }

// NodeDown is the fact that a node is not ready.
func NodeDown(name string) Fact { return Fact("node " + name) }

// PodsOf is the fact that the pods of an owner, given as namespace/name, do not work.
func PodsOf(owner string) Fact { return Fact("pods of " + owner) }

// Shows returns the finding as the evidence of facts.
func (f Issue) Shows(facts ...Fact) Issue {
	f.facts = append(slices.Clone(f.facts), facts...)
	return f
}

// Follows returns the finding as a consequence of each of these facts.
func (f Issue) Follows(facts ...Fact) Issue {
	f.Needs = append(slices.Clone(f.Needs), facts...)
	return f
}

// OnMachine returns the finding as a consequence of a machine that is down.
func (f Issue) OnMachine(machine string) Issue { return f.Follows(MachineDown(machine)) }

// Nest moves each finding that follows from another one into the effects of that one. Findings with
// effects come first.
func Nest(list []Issue) (roots []Issue) {
	list = slices.Clone(list)
	showing := problemsByFact(list)
	causes := make([]int, len(list))
	for i := range list {
		causes[i] = rootCause(list, showing, i)
	}
	for i, cause := range causes {
		if cause != i {
			list[cause].Effects = append(list[cause].Effects, list[i])
		}
	}
	for i, f := range list {
		if causes[i] == i {
			roots = append(roots, f)
		}
	}
	slices.SortStableFunc(roots, func(a, b Issue) int { return cmp.Compare(min(1, len(b.Effects)), min(1, len(a.Effects))) })
	return roots
}

// problemsByFact returns the indexes of the problems that show each fact, in ascending order.
func problemsByFact(list []Issue) map[Fact][]int {
	showing := map[Fact][]int{}
	for i := range list {
		if list[i].Level != Problem {
			continue
		}
		for _, fact := range list[i].facts {
			showing[fact] = append(showing[fact], i)
		}
	}
	return showing
}

// rootCause returns the index of the problem at the start of the chain that leads to a finding, which can
// be the finding itself. Findings that explain each other all stay.
func rootCause(list []Issue, showing map[Fact][]int, of int) int {
	at := of
	for range list {
		next := -1
		for _, need := range list[at].Needs {
			problems := showing[need]
			other := slices.IndexFunc(problems, func(i int) bool { return i != at })
			if other < 0 {
				continue
			}
			if next < 0 || problems[other] < next {
				next = problems[other]
			}
		}
		if next < 0 {
			return at
		}
		at = next
	}
	return of
}

// Refuses is the fact that a Service refuses connections.
func Refuses(namespace, name string) Fact { return Fact("service " + namespace + "/" + name) }
