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

	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/golden"
)

// example is a problem as its component or the judge reports it. Node is empty for a problem of the cluster.
type example struct {
	health.Problem
	Node string `json:"node"`
}

// readExamples decodes a file of examples, without the brackets that mark their sample values.
func readExamples(t *testing.T, name string, into any) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := yaml.YAMLToJSONStrict(text)
	if err != nil {
		t.Fatal(err)
	}
	plain := strings.NewReplacer(`\u003c`, "", `\u003e`, "").Replace(string(asJSON))
	if err := yaml.UnmarshalStrict([]byte(plain), into); err != nil {
		t.Fatal(err)
	}
}

func exampleAlerts(t *testing.T) (list []alert) {
	t.Helper()
	var examples []example
	readExamples(t, "problems.yaml", &examples)
	for _, e := range examples {
		v := view{problems: map[string]alert{}}
		v.add(raised(e.Node, []health.Problem{e.Complete("", time.Time{})}), nil)
		list = append(list, ledger(v.problems).filter(alert.firing)...)
	}
	return list
}

// printedFinding returns the lines that the doctor prints for a finding, with an empty line after them.
func printedFinding(t *testing.T, f issue.Issue) string {
	t.Helper()
	var out strings.Builder
	report := doctor.Report{Time: friday, Findings: []issue.Issue{f}}
	if err := report.Print(&out); err != nil {
		t.Fatal(err)
	}
	lines, _, _ := strings.Cut(out.String(), friday.Format(time.RFC3339))
	if !strings.Contains(lines, f.Text) {
		t.Errorf("the doctor does not print %q: its level must be problem, warning, unknown or note", f.Text)
	}
	return lines
}

// The golden file lets a reviewer read all messages in one place. tests/rules keeps the examples complete,
// and compares their words with the source.
func TestTextOfEachAlertAndFinding(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	out.WriteString("# Alerts, as a webhook gets them\n\n")
	list := exampleAlerts(t)
	for _, a := range list {
		fmt.Fprintln(&out, a.lines())
	}
	ended := list[slices.IndexFunc(list, func(a alert) bool { return a.Code == "site-down" })]
	ended.Started = friday
	ended.Ended = friday.Add(265 * time.Second)
	fmt.Fprintln(&out, ended.lines())

	out.WriteString("# Findings, as kelp doctor prints them\n\n")
	var findings []issue.Issue
	readExamples(t, "findings.yaml", &findings)
	for _, f := range findings {
		out.WriteString(printedFinding(t, f))
	}
	golden.Check(t, "alerts-and-findings.golden", []byte(out.String()))
}

func TestEachDocumentedCodeHasAnExample(t *testing.T) {
	t.Parallel()
	list := exampleAlerts(t)
	row := regexp.MustCompile("(?m)^\\| `([a-z-]+)`")
	const page = "problems.md"
	for _, heading := range []string{"## Codes", "## What is reported"} {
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
