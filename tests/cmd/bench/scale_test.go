package main

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

const exposition = `# TYPE apiserver_request_duration_seconds histogram
apiserver_request_duration_seconds_bucket{component="apiserver",group="",resource="pods",scope="resource",subresource="status",verb="PATCH",version="v1",le="0.1"} 90
apiserver_request_duration_seconds_bucket{component="apiserver",group="",resource="pods",scope="resource",subresource="status",verb="PATCH",version="v1",le="0.2"} 200
apiserver_request_duration_seconds_bucket{component="apiserver",group="",resource="pods",scope="resource",subresource="status",verb="PATCH",version="v1",le="+Inf"} 200
apiserver_request_duration_seconds_sum{component="apiserver",group="",resource="pods",scope="resource",subresource="status",verb="PATCH",version="v1"} 9
apiserver_request_duration_seconds_count{component="apiserver",group="",resource="pods",scope="resource",subresource="status",verb="PATCH",version="v1"} 200
apiserver_request_duration_seconds_bucket{component="apiserver",group="",resource="pods",scope="cluster",subresource="",verb="WATCH",version="v1",le="0.1"} 0
apiserver_request_duration_seconds_bucket{component="apiserver",group="",resource="pods",scope="cluster",subresource="",verb="WATCH",version="v1",le="+Inf"} 500
apiserver_request_duration_seconds_bucket{component="apiserver",group="",resource="leases",scope="resource",subresource="",verb="GET",version="v1",le="0.1"} 0
apiserver_request_duration_seconds_bucket{component="apiserver",group="",resource="leases",scope="resource",subresource="",verb="GET",version="v1",le="+Inf"} 3
`

func TestLatencyIsThatOfTheSlowestKindOfRequests(t *testing.T) {
	t.Parallel()
	after, err := parseLatencies([]byte(exposition))
	if err != nil {
		t.Fatal(err)
	}
	if len(after) != 2 {
		t.Errorf("found the kinds %v, want those without watches", after)
	}
	for name, c := range map[string]struct {
		before latencies
		want   float64
	}{
		"from the start":    {nil, 198.2}, // three requests for a lease do not count
		"since some writes": {latencies{{"PATCH", "pods", "status", "resource"}: {{0.1, 90}, {0.2, 100}, {1, 100}}}, 199},
	} {
		if got := after.since(c.before).worst(oneObject); got < c.want-0.1 || got > c.want+0.1 {
			t.Errorf("%s: the 99th percentile is %.1f ms, want %.1f", name, got, c.want)
		}
	}
	isList := func(k requestKind) bool { return k.scope == "namespace" || k.scope == "cluster" }
	if got := after.worst(isList); got != 0 {
		t.Errorf("the 99th percentile of lists is %.1f ms, but there are none", got)
	}
}

func TestScaleTableHasUsageForEachNode(t *testing.T) {
	t.Parallel()
	table := scaleTable([]ScaleFigures{
		{Nodes: 100, Empty: Usage{Anonymous: 200, CPU: 3}, Idle: Usage{Anonymous: 300, CPU: 8}},
		{Nodes: 1000, Pods: 10000, Empty: Usage{Anonymous: 200}, Idle: Usage{Anonymous: 1200}},
	})
	table = regexp.MustCompile(` +`).ReplaceAllString(table, " ")
	for _, want := range []string{
		"| one server, ten pods per node | 100 nodes | 1000 nodes |", "| pods | – | 10000 |",
		"| idle: anonymous memory for each node, MB | 1.00 | 1.00 |", "| idle: CPU for each node, % of a core | 0.050 | – |",
	} {
		if !strings.Contains(table, want) {
			t.Errorf("no line %q in\n%s", want, table)
		}
	}
}

func TestSharesOfRequestTimeLeaveOutWatches(t *testing.T) {
	t.Parallel()
	after, err := parseSpent([]byte(exposition + `apiserver_request_duration_seconds_sum{component="apiserver",group="",resource="pods",scope="cluster",subresource="",verb="WATCH",version="v1"} 5000
# TYPE etcd_request_duration_seconds histogram
etcd_request_duration_seconds_sum{operation="update"} 5
etcd_request_duration_seconds_sum{operation="get"} 1.5
`))
	if err != nil {
		t.Fatal(err)
	}
	before := spent{at: time.Unix(0, 0), daemon: 1, requests: 1, datastore: 0.5}
	after.at, after.daemon, after.kwok = time.Unix(10, 0), 16, 2
	if got, want := after.since(before), (Shares{Daemon: 150, Kwok: 20, Datastore: 75}); got != want {
		t.Errorf("the shares are %+v, want %+v", got, want)
	}
}
