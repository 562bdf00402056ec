package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// Conclusion returns the last line of the status. It says that all is well only if all was checked.
func (c Cluster) Conclusion(machine localapi.Status) string {
	faults := c.faults(machine)
	unchecked := c.unchecked()
	var parts []string
	if len(faults) > 0 {
		parts = append(parts, "needs attention: "+strings.Join(faults, ", "))
	}
	if len(unchecked) > 0 {
		parts = append(parts, "could not check "+strings.Join(unchecked, ", "))
	}
	switch {
	case len(faults) == 0 && c.agent:
		return "this agent works; for the cluster, run kelp status on a server"
	case len(parts) > 0:
		return strings.Join(parts, "; ") + "; run kelp doctor"
	case c.Applications != nil && len(c.Applications.Workloads.NotReady) > 0:
		return "no problems found; " + count(len(c.Applications.Workloads.NotReady), "workload") + " not ready yet"
	}
	return "all is well"
}

// faults names what does not work, the most general first.
func (c Cluster) faults(machine localapi.Status) (list []string) {
	add := func(n int, noun, state string) {
		if n > 0 {
			list = append(list, count(n, noun)+" "+state)
		}
	}
	if text := c.lostMajority(); text != "" {
		list = append(list, text)
	} else {
		add(c.countNodes(func(n Node) bool { return !n.Ready }), "node", "not ready")
	}
	add(c.countNodes(func(n Node) bool { return n.Ready && len(n.Problems) > 0 && n.Name != machine.Node }), "other node", "with problems")
	ownProblems := c.countNodes(func(n Node) bool { return len(n.Problems) > 0 && n.Name == machine.Node })
	switch {
	case !machine.Ready:
		list = append(list, "this machine is not ready")
	case len(machine.Problems) > 0, ownProblems > 0:
		list = append(list, "this machine has problems")
	}
	if a := c.Applications; a != nil {
		add(a.Sites.Failing, "site", "failing")
		add(a.Workloads.Failing, "workload", "failing")
		add(a.Claims.Failing, "volume", "not bound")
		if a.Sites.Failing+a.Workloads.Failing+a.Claims.Failing == 0 {
			add(a.Problems, "problem", "in applications")
		}
	}
	add(c.Volumes.Lost, "volume", "on a node that has left")
	add(c.Volumes.Unprotected, "volume", "without a recent backup")
	add(len(slices.DeleteFunc(slices.Clone(c.Floating), isHeld)), "floating IP", "without a holder")
	if c.Upgrade.Phase == apis.Failed {
		list = append(list, "the upgrade failed")
	}
	return list
}

func isHeld(a floating.Status) bool { return a.Node != "" && a.MAC == "" }

func (c Cluster) countNodes(applies func(Node) bool) (n int) {
	for _, node := range c.Nodes {
		if applies(node) {
			n++
		}
	}
	return n
}

// lostMajority describes a server that has no API and reaches no majority of the servers, or returns "".
func (c Cluster) lostMajority() string {
	if c.Problem == "" || c.agent || c.serversDown == 0 || 2*c.serversDown < c.servers {
		return ""
	}
	return fmt.Sprintf("%d of %d servers do not respond (the cluster has lost its quorum, or this server is cut off)", c.serversDown, c.servers)
}

func (c Cluster) unchecked() (list []string) {
	if c.agent {
		return nil
	}
	if c.Problem != "" {
		return []string{"the cluster"}
	}
	var a verdict.Applications
	if c.Applications != nil {
		a = *c.Applications
	}
	if a.Unknown != "" {
		list = append(list, "the applications")
	}
	if a.Sites.Unchecked > 0 {
		list = append(list, count(a.Sites.Unchecked, "site"))
	}
	if c.Volumes.Unknown != "" {
		list = append(list, "the backups of volumes")
	}
	if c.Datastore.Problem != "" {
		list = append(list, "the datastore")
	}
	return list
}
