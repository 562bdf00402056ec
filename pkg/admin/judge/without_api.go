package judge

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// The kinds of the verdicts of a server whose API is not ready, and of a server that reaches no majority.
const (
	KindAPI    = "API"
	KindQuorum = "Quorum"
)

// withoutAPI adds what a server knows about the cluster while its API is not ready.
func withoutAPI(e observe.Evidence, issues []issue.Issue) []issue.Issue {
	self := e.Config.Node.Name
	api := issue.Has(issue.Cluster, objects.Name{Kind: KindAPI, Name: issue.SubjectCluster}, issue.Unchecked)
	api.Brief = "the cluster"
	api.Object = self
	api = api.Raise(issue.APIUnavailable, health.Error, printable.Line("the API server is not ready: "+e.API.Fault()), suggest.On(self, "kelp doctor"))
	var down []string
	servers := 1
	for _, m := range e.Machines.Servers() {
		if m.Name != self {
			servers++
		}
		if m.Unreachable {
			down = append(down, m.Name)
		}
	}
	if 2*len(down) < servers {
		return append(issues, api)
	}
	// This server cannot tell whether the others are down, or work without it.
	for i, f := range issues {
		if m, _ := e.Machines.Named(f.About.Name); f.Category == issue.Machine && m.Err != "" {
			issues[i].Judgement = issue.Judgement{Category: issue.Machine, State: issue.Unchecked}
		}
	}
	const meaning = "the cluster has lost its quorum, or this server is cut off"
	slices.Sort(down)
	count := fmt.Sprintf("%d of %d servers do not respond", len(down), servers)
	quorum := issue.Has(issue.Cluster, objects.Name{Kind: KindQuorum, Name: self}, issue.Failing)
	quorum.Brief = count + " (" + meaning + ")"
	summary := fmt.Sprintf("%s to %s (%s): %s", count, self, strings.Join(down, ", "), meaning)
	return append(issues, quorum.Raise(issue.NoQuorum, health.Error, summary, "on each server: kelp doctor"), api)
}
