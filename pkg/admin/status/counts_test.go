package status

import "testing"

func TestCountsWithoutVersionsEndWithState(t *testing.T) {
	t.Parallel()
	if got := (Cluster{Nodes: []Node{{Server: true}}}).counts(); got != "1 server, 0 agents, 0 of 1 ready" {
		t.Error(got)
	}
}

func TestAgentDoesNotCountTheServers(t *testing.T) {
	t.Parallel()
	if got := (Cluster{Nodes: []Node{{Ready: true}}, Problem: "this is an agent"}).counts(); got != "1 agent, 1 ready" {
		t.Errorf("got %q", got)
	}
}
