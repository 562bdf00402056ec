package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/status"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestPrintStatus(t *testing.T) {
	t.Parallel()
	st := localapi.Status{Version: "v1", Node: "main", PID: 7, API: "https://127.0.0.1:6443", Ready: true, Snapshot: supervisor.Snapshot{
		Started: time.Now(), Components: []supervisor.Status{{Name: names.APIServer, State: supervisor.Ready, Since: time.Now()}},
	}}
	cluster := status.Cluster{Leader: "b", Nodes: []status.Node{{Name: "main", Server: true, Ready: true, State: "ready", Version: "v1"}}}
	cluster.Verdicts = issue.Verdicts{{Category: issue.Machine, Name: "main", State: issue.Ready}}

	var out bytes.Buffer
	if err := printStatus(&out, "json", st, cluster); err != nil {
		t.Fatal(err)
	}
	var parsed statusOutput
	if err := json.Unmarshal(out.Bytes(), &parsed); err != nil || parsed.Node != "main" || parsed.PID != 7 || !parsed.Ready || len(parsed.Components) != 1 {
		t.Errorf("%v: %s", err, out.String())
	}
	if parsed.Cluster.Leader != "b" || len(parsed.Cluster.Nodes) != 1 {
		t.Errorf("the cluster is %+v", parsed.Cluster)
	}

	for format, lists := range map[string]bool{"table": false, "wide": true} {
		out.Reset()
		if err := printStatus(&out, format, st, cluster); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"cluster  1 server, 0 agents, all ready\n", "\nmain  server  ready", "\nnode main is ready: ", "\nall is well\n"} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: %q is missing in\n%s", format, want, out.String())
			}
		}
		if !strings.HasPrefix(out.String(), "All is well\n\n") || !strings.HasSuffix(out.String(), "\nall is well\n") {
			t.Errorf("%s: the verdict is not in the first and the last line:\n%s", format, out.String())
		}
		if strings.Contains(out.String(), "\napiserver  ready") != lists {
			t.Errorf("%s: got\n%s", format, out.String())
		}
	}
}

func TestOutputFormatsOfStatusAndDoctor(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		`output "toml"`:            {"status", "-o", "toml"},
		"--watch cannot be used":   {"status", "--watch", "-o", "json"},
		`output "text" is not one`: {"doctor", "-o", "text"},
	} {
		if _, err := run(t, args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %s", args, err, want)
		}
	}
}
