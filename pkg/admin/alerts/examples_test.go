package alerts

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/golden"
)

// example is a problem as its component or the judge reports it. Node is empty for a problem of the cluster.
type example struct {
	health.Problem
	Node string `json:"node"`
}

func exampleAlerts(t *testing.T) (list []alert) {
	t.Helper()
	text, err := os.ReadFile("testdata/problems.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var examples []example
	if err := yaml.UnmarshalStrict(text, &examples); err != nil {
		t.Fatal(err)
	}
	for _, e := range examples {
		v := view{problems: map[string]alert{}}
		v.add(fromMachine, e.Node, e.Complete("", time.Time{}))
		list = append(list, ledger(v.problems).filter(alert.firing)...)
	}
	return list
}

func TestTextOfEachAlert(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	list := exampleAlerts(t)
	for _, a := range list {
		fmt.Fprintln(&out, a.lines())
	}
	ended := list[slices.IndexFunc(list, func(a alert) bool { return a.Code == "site-down" })]
	ended.Started = friday
	ended.Ended = friday.Add(265 * time.Second)
	out.WriteString(ended.lines())
	golden.Check(t, "alerts.golden", []byte(out.String()))
}

func TestEachDocumentedCodeHasAnExample(t *testing.T) {
	t.Parallel()
	list := exampleAlerts(t)
	row := regexp.MustCompile("(?m)^\\| `([a-z-]+)`")
	for page, heading := range map[string]string{"problems.md": "## Codes", "alerts.md": "## What is reported"} {
		text, err := os.ReadFile("../../../docs/reference/" + page)
		if err != nil {
			t.Fatal(err)
		}
		_, section, _ := strings.Cut(string(text), heading)
		section, _, _ = strings.Cut(section, "\n## ")
		rows := row.FindAllStringSubmatch(section, -1)
		if len(rows) == 0 {
			t.Errorf("%s has no codes below %q", page, heading)
		}
		for _, match := range rows {
			if !slices.ContainsFunc(list, func(a alert) bool { return string(a.Code) == match[1] }) {
				t.Errorf("%s has the code %s: add an example to testdata/problems.yaml", page, match[1])
			}
		}
	}
}

func TestTitleSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	for want, a := range map[string]alert{
		"git.test is down (503)":                  {Code: "site-down", Object: "Ingress/git/web", Cause: "git.test is down (503): no pod"},
		"the scheduled snapshot has failed":       {Code: health.SnapshotFailed, Object: "snapshots", Cause: "write: no space"},
		"/data on a: the disk does not respond":   {Code: health.DiskUnresponsive, Object: "/data", Node: "a", Cause: "the disk does not respond"},
		"the component kubelet is not ready on a": {Code: health.ComponentNotReady, Object: "kubelet", Node: "a", Cause: "timeout"},
	} {
		got := forAlertmanager([]alert{a}, friday)[0]
		if got.Annotations["summary"] != want || got.Labels["object"] != a.Object || got.Labels["alertname"] != string(a.Code) {
			t.Errorf("got %v, want the summary %q", got, want)
		}
	}
}
