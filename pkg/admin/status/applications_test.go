package status

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

func TestStatusStartsWithApplications(t *testing.T) {
	t.Parallel()
	for want, a := range map[string]issue.Applications{
		"problems  sites and workloads were not checked: timeout\ncluster ": {Unknown: "timeout"},
		`sites      1 of 2 ready, 1 not ready: shop/web; see kelp ingress list
workloads  none
volumes    1 of 1 bound
problems   1 in applications: run kelp doctor
cluster `: {Sites: issue.Tally{Total: 2, NotReady: []string{"shop/web"}}, Claims: issue.Tally{Total: 1}, Problems: 1},
	} {
		var out strings.Builder
		if err := (Cluster{Applications: &a, Nodes: []Node{{}}}).Print(&out, noon); err != nil || !strings.HasPrefix(out.String(), want) {
			t.Errorf("got %v and\n%s\nwant\n%s", err, &out, want)
		}
	}
}

func TestTallyCountsWhatIsNotReady(t *testing.T) {
	t.Parallel()
	for want, tally := range map[string]issue.Tally{
		"2 of 2 ready": {Total: 2},
		"2 not ready: gitea/gitea, home/node-red; see it":       {Total: 2, NotReady: []string{"gitea/gitea", "home/node-red"}},
		"1 of 5 ready, 4 not ready: a, b, c and 1 more; see it": {Total: 5, NotReady: []string{"a", "b", "c", "d"}},
	} {
		if got := tallyLine(tally, "ready", "it"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStatusNamesHostsServicesAndPartsOfTheCluster(t *testing.T) {
	t.Parallel()
	list := issue.Verdicts{
		{Category: issue.Site, Namespace: "git", Name: "web", State: issue.Failing, Title: "git.example.com"},
		{Category: issue.Service, Namespace: "home", Name: "broker", State: issue.Failing},
		{Category: issue.Service, Namespace: "home", Name: "sandboxed", State: issue.Unchecked},
		{Kind: issue.KindCheck, Name: "dns", Issues: []issue.Issue{{Judgement: issue.Judgement{Summary: "the cluster DNS does not answer"}}}},
	}
	c := Cluster{Verdicts: list, Applications: &issue.Applications{Sites: list.Tally(issue.Site)}}
	var out strings.Builder
	if err := c.Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"sites      1 not ready: git.example.com; see kelp ingress list\n",
		"services   1 not ready: home/broker; see kelp doctor; 1 could not be checked\n",
		"warning    the cluster DNS does not answer\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
	if got := c.Applications.Sites.NotReady[0]; got != "git/web" {
		t.Errorf("JSON names the site %q", got)
	}
}
