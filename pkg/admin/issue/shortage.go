package issue

import "slices"

// Resource is something that all pods of a node share.
type Resource string

// The resources that a node can lack. Space includes inodes.
const (
	Space     Resource = "space"
	Memory    Resource = "memory"
	Processes Resource = "processes"
)

// Lacks is the fact that a node is short of a resource. Its victims follow from it.
func Lacks(node string, r Resource) Fact { return Fact("node " + node + " lacks " + string(r)) }

// Culprit is the fact that an application has taken a resource of a node. A finding that shows it also shows Lacks.
func Culprit(node string, r Resource) Fact { return Fact("culprit for " + string(r) + " of " + node) }

// VolumeHeld is the fact that kelp keeps pods from writing to a claim, given as namespace/name.
func VolumeHeld(claim string) Fact { return Fact("held claim " + claim) }

// AtProcessLimit is the fact that a pod, given as namespace/name, can start no more processes.
func AtProcessLimit(pod string) Fact { return Fact("processes of " + pod) }

// Proves reports whether the finding shows a fact.
func (f Issue) Proves(fact Fact) bool { return slices.Contains(f.facts, fact) }
