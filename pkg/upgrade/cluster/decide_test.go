package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

var now = time.Date(2026, 11, 27, 12, 0, 0, 0, time.UTC)

// nodesOf parses "s1* v1" and "a1 v2 down". Names of servers start with s, and the star marks the
// leader.
func nodesOf(lines ...string) (nodes []Node) {
	for _, line := range lines {
		f := strings.Fields(line)
		name := strings.TrimSuffix(f[0], "*")
		n := Node{Name: name, Server: name[0] == 's', Leader: name != f[0], Ready: true, Version: f[1]}
		for _, word := range f[2:] {
			switch word {
			case "down":
				n.Ready = false
			default:
				n.Failure = word
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// statusOf parses "s1=Done a1=Running!". The exclamation mark stands for a cordoned node.
func statusOf(text string) (s apis.UpgradeStatus) {
	for _, pair := range strings.Fields(text) {
		name, state, _ := strings.Cut(pair, "=")
		started := metav1.NewTime(now.Add(-time.Minute))
		s.Nodes = append(s.Nodes, apis.UpgradeNode{Name: name, State: strings.TrimSuffix(state, "!"), Started: &started, Cordoned: strings.HasSuffix(state, "!")})
	}
	return s
}

func statusText(s apis.UpgradeStatus) string {
	words := []string{s.Phase + ":"}
	for _, n := range s.Nodes {
		if n.State != "" {
			words = append(words, n.Name+"="+n.State)
		}
	}
	return strings.Join(words, " ")
}

func TestDecide(t *testing.T) {
	t.Parallel()
	old3 := []string{"s1 v1", "s2* v1", "s3 v1", "a1 v1", "a2 v1"}
	for name, c := range map[string]struct {
		nodes   []string
		status  string
		change  func(*View)
		want    string
		message string
	}{
		"one server":                       {[]string{"s1* v1"}, "", nil, "Running: s1=Running", ""},
		"one server, done":                 {[]string{"s1* v2"}, "s1=Running", nil, "Done: s1=Done", ""},
		"nothing to do":                    {[]string{"s1* v2", "a1 v2"}, "", nil, "Done: s1=Done a1=Done", ""},
		"the leader is not the first":      {old3, "", nil, "Running: s1=Running", ""},
		"never two servers":                {old3, "s1=Running", nil, "Running: s1=Running", "upgrading s1"},
		"the next server":                  {[]string{"s1 v2", "s2* v1", "s3 v1", "a1 v1"}, "s1=Running", nil, "Running: s1=Done s3=Running", ""},
		"the leader last":                  {[]string{"s1 v2", "s2* v1", "s3 v2", "a1 v1"}, "s1=Done s3=Running", nil, "Running: s1=Done s3=Done s2=Running", ""},
		"another server leads":             {[]string{"s1* v2", "s2 v1 down", "s3 v2", "a1 v1"}, "s1=Done s3=Done s2=Running", nil, "Running: s2=Running s3=Done s1=Done", "upgrading s2"},
		"then the agents":                  {[]string{"s1 v2", "s2* v2", "a1 v1", "a2 v1", "a3 v1", "a4 v1"}, "s1=Done s2=Running", nil, "Running: s1=Done s2=Done a1=Running a2=Running a3=Running", ""},
		"the next agent":                   {[]string{"s1* v2", "a1 v2", "a2 v1 down", "a3 v1", "a4 v1"}, "s1=Done a1=Running a2=Running a3=Running", nil, "Running: s1=Done a1=Done a2=Running a3=Running a4=Running", ""},
		"one agent at a time with drain":   {[]string{"s1* v2", "a1 v1", "a2 v1"}, "s1=Done", func(v *View) { v.Spec.Drain = true }, "Running: s1=Done a1=Draining", ""},
		"cordon first":                     {[]string{"s1* v1", "a1 v1"}, "", func(v *View) { v.Spec.Cordon = true }, "Running: s1=Draining", ""},
		"drain in progress":                {[]string{"s1* v1", "a1 v1"}, "s1=Draining", nil, "Running: s1=Draining", "upgrading s1"},
		"not while a server is down":       {[]string{"s1 v1", "s2* v1", "s3 v1 down"}, "", nil, "Running:", "waiting for server s3"},
		"not while a voter is down":        {old3, "", func(v *View) { v.EtcdProblem = "s3 is unreachable" }, "Running:", "etcd: s3 is unreachable"},
		"agents do not depend on voters":   {[]string{"s1* v2", "a1 v1"}, "s1=Done", func(v *View) { v.EtcdProblem = "s3 is unreachable" }, "Running: s1=Done a1=Running", ""},
		"an upgraded node is down":         {[]string{"s1* v2", "a1 v2 down", "a2 v1"}, "s1=Done a1=Done", nil, "Running: s1=Done a1=Done", "waiting for a1"},
		"an upgraded node was rolled back": {[]string{"s1* v2", "a1 v1", "a2 v1"}, "s1=Done a1=Done", nil, "Running: s1=Done a1=Done", "waiting for a1"},
		"the new version is not ready":     {[]string{"s1* v2 down", "a1 v1"}, "s1=Running", nil, "Running: s1=Running", "upgrading s1"},
		"an agent is down":                 {[]string{"s1* v2", "a1 v1 down", "a2 v1"}, "s1=Done", nil, "Running: s1=Done a2=Running", ""},
		"all other agents are down":        {[]string{"s1* v2", "a1 v1 down"}, "s1=Done", nil, "Running: s1=Done", "waiting for a1, which is not ready"},
		"paused":                           {old3, "", func(v *View) { v.Spec.Paused = true }, "Paused:", "paused by spec.paused"},
		"paused in the middle":             {[]string{"s1* v2", "a1 v1"}, "s1=Running", func(v *View) { v.Spec.Paused = true }, "Paused: s1=Done", "paused by spec.paused"},
		"a failure stops the upgrade":      {[]string{"s1 v1 disk-full", "s2* v1", "a1 v1"}, "s1=Running", nil, "Failed: s1=Failed", "s1: disk-full"},
		"a failure of another upgrade":     {[]string{"s1 v1 disk-full", "s2* v1"}, "", nil, "Running: s1=Running", ""},
		"timeout":                          {[]string{"s1* v1 down"}, "s1=Running", func(v *View) { v.Now = now.Add(time.Hour) }, "Failed: s1=Failed", "timed out after"},
		"done, and still cordoned":         {[]string{"s1* v2"}, "s1=Running!", nil, "Running: s1=Done", ""},
		"failed, and still cordoned":       {[]string{"s1* v1 disk-full", "a1 v1"}, "s1=Running!", nil, "Running: s1=Failed", "s1: disk-full"},
		"a node was removed":               {[]string{"s1* v2"}, "s1=Done a1=Running", nil, "Done: s1=Done", ""},
		"a node joined":                    {[]string{"s1* v2", "a9 v1"}, "s1=Done", nil, "Running: s1=Done a9=Running", ""},
	} {
		v := View{Spec: apis.UpgradeSpec{Version: "v2"}, Nodes: nodesOf(c.nodes...), Status: statusOf(c.status), Timeout: time.Minute, Now: now}
		if c.change != nil {
			c.change(&v)
		}
		got := Decide(v)
		if statusText(got) != c.want || !strings.Contains(got.Message, c.message) || c.message == "" && got.Message != "" {
			t.Errorf("%s: %s (%s), want %s (%s)", name, statusText(got), got.Message, c.want, c.message)
		}
	}
}

// All nodes are upgraded, and never two servers at the same time.
func TestDecideUpgradesAllNodesInOrder(t *testing.T) {
	t.Parallel()
	nodes := nodesOf("s1 v1", "s2* v1", "s3 v1", "a1 v1", "a2 v1", "a3 v1", "a4 v1")
	var order []string
	v := View{Spec: apis.UpgradeSpec{Version: "v2"}, Timeout: time.Minute, Now: now}
	for range 20 {
		v.Nodes = nodes
		v.Status = Decide(v)
		servers := 0
		for i := range nodes {
			if v.Status.Node(nodes[i].Name).State != apis.Running {
				continue
			}
			if nodes[i].Server {
				servers++
			}
			order = append(order, nodes[i].Name)
			nodes[i].Version = "v2"
		}
		if servers > 1 {
			t.Fatalf("%d servers at once: %s", servers, statusText(v.Status))
		}
	}
	if got := fmt.Sprint(order); got != "[s1 s3 s2 a1 a2 a3 a4]" || v.Status.Phase != apis.Done {
		t.Errorf("%s, %s", got, statusText(v.Status))
	}
}
