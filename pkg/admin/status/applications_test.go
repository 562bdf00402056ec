package status

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestStatusStartsWithApplications(t *testing.T) {
	t.Parallel()
	for want, a := range map[string]verdict.Applications{
		"problems  sites and workloads were not checked: timeout\ncluster ": {Unknown: "timeout"},
		`sites           1 of 2 ready, 1 not ready: shop/web; see kelp ingress list
workloads       none
volumes         1 of 1 bound
volume backups  none: see kelp snapshot setup --help
problems        1 in applications: run kelp doctor
cluster `: {Sites: verdict.Tally{Total: 2, NotReady: []string{"shop/web"}}, Claims: verdict.Tally{Total: 1}, Problems: 1},
	} {
		var out strings.Builder
		if err := (Cluster{Applications: &a, Nodes: []Node{{}}}).Print(&out, noon); err != nil || !strings.HasPrefix(out.String(), want) {
			t.Errorf("got %v and\n%s\nwant\n%s", err, &out, want)
		}
	}
}

func TestTallyCountsWhatIsNotReady(t *testing.T) {
	t.Parallel()
	for want, tally := range map[string]verdict.Tally{
		"2 of 2 ready": {Total: 2},
		"2 not ready: gitea/gitea, home/node-red; see it":       {Total: 2, NotReady: []string{"gitea/gitea", "home/node-red"}},
		"1 of 5 ready, 4 not ready: a, b, c and 1 more; see it": {Total: 5, NotReady: []string{"a", "b", "c", "d"}},
	} {
		if got := tallyLine(tally, "ready", "it"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestExternalDatastoreIsNotSentToTheSetupOfSnapshots(t *testing.T) {
	t.Parallel()
	c := Cluster{
		Datastore:    Datastore{Kind: config.DatastoreExternal},
		Applications: &verdict.Applications{Claims: verdict.Tally{Total: 1}},
		Nodes:        []Node{{}},
	}
	var out strings.Builder
	if err := c.Print(&out, noon); err != nil || !strings.Contains(out.String(), "none: see kelp volume backup --help") {
		t.Errorf("got %v and\n%s", err, &out)
	}
}
