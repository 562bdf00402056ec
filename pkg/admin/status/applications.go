package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// printOwned adds the rows about sites, Services, workloads, volumes and backups.
func (c Cluster) printOwned(t printable.Table, now time.Time) {
	a := c.Applications
	known := a != nil && a.Unknown == ""
	if known {
		t.Row("sites", tallyLine(c.byHostNames(a.Sites), "ready", "kelp ingress list"))
		c.printServices(t)
		t.Row("workloads", tallyLine(a.Workloads, "ready", "kelp doctor"))
		t.Row("volumes", tallyLine(a.Claims, "bound", "kelp kubectl get pvc -A"))
	}
	if c.Trash.Entries > 0 {
		t.Row("volume trash", c.Trash.line(now))
	}
	switch {
	case c.Volumes.Unknown != "":
		t.Row("volume backups", "could not be checked: "+c.Volumes.Unknown)
	case c.Volumes.Total > 0:
		t.Row("volume backups", c.Volumes.line())
	}
	for _, text := range c.Volumes.NoRoom[:min(len(c.Volumes.NoRoom), maxNamed)] {
		t.Row("", text)
	}
	if c.Volumes.Running != "" {
		t.Row("", "a backup is running: "+c.Volumes.Running)
	}
	if c.Volumes.BackedUp > 0 && c.Volumes.Running == "" {
		t.Row("", c.Volumes.checksLine(now))
	}
	c.printSnapshots(t, now)
	switch {
	case a == nil:
	case !known:
		t.Row("problems", "sites and workloads were not checked: "+a.Unknown)
	case a.Problems > 0:
		t.Row("problems", fmt.Sprintf("%d in applications: run kelp doctor", a.Problems))
	}
}

// byHostNames returns a tally of sites in which each site goes by its host name.
func (c Cluster) byHostNames(sites issue.Tally) issue.Tally {
	sites.NotReady = slices.Clone(sites.NotReady)
	for _, v := range c.Verdicts.Of(issue.Site) {
		if i := slices.Index(sites.NotReady, v.Namespace+"/"+v.Name); i >= 0 && v.State != issue.Ready {
			sites.NotReady[i] = v.Title
		}
	}
	return sites
}

// printServices adds a row if Services have verdicts. A Service whose sockets cannot be seen may be ready.
func (c Cluster) printServices(t printable.Table) {
	all := c.Verdicts.Of(issue.Service)
	seen := slices.DeleteFunc(slices.Clone(all), func(v issue.Verdict) bool { return v.State == issue.Unchecked })
	var parts []string
	if len(seen) > 0 {
		parts = append(parts, tallyLine(seen.Tally(issue.Service), "ready", "kelp doctor"))
	}
	if unseen := len(all) - len(seen); unseen > 0 {
		parts = append(parts, fmt.Sprintf("%d could not be checked", unseen))
	}
	if len(parts) > 0 {
		t.Row("services", strings.Join(parts, "; "))
	}
}

func (c Cluster) printSnapshots(t printable.Table, now time.Time) {
	listed := c.Datastore.Kind != "" && c.Problem == ""
	if listed || c.Snapshots != (Snapshots{}) {
		t.Row("snapshots", c.Snapshots.line(now))
	}
	if c.Snapshots.Incomplete != "" {
		t.Row("", c.Snapshots.Incomplete)
	}
	for _, v := range c.Verdicts.Of(issue.Backup) {
		if i := slices.IndexFunc(v.Issues, func(f issue.Issue) bool { return f.State == issue.Failing }); v.Kind == backups.KindSnapshots && i >= 0 {
			t.Row("", v.Issues[i].Summary)
		}
	}
	if line := c.History.line(now); line != "" {
		t.Row("backup history", line)
	}
	if c.Drill == nil {
		c.Stored.print(t, c.Snapshots.Uploaded, now)
	}
	if c.NoSecondCopy {
		t.Row("second copy", "there is no second copy, because only one server can run pods: see kelp snapshot setup --help")
	}
}

func tallyLine(t issue.Tally, state, command string) string {
	if t.Total == 0 {
		return "none"
	}
	if t.Unchecked == t.Total {
		return fmt.Sprintf("%d could not be checked: see kelp doctor", t.Total)
	}
	good := fmt.Sprintf("%d of %d %s", t.Total-len(t.NotReady), t.Total, state)
	if len(t.NotReady) == 0 {
		return good
	}
	text := fmt.Sprintf("%d not %s: %s", len(t.NotReady), state, strings.Join(t.NotReady[:min(len(t.NotReady), maxNamed)], ", "))
	if len(t.NotReady) < t.Total {
		text = good + ", " + text
	}
	if more := len(t.NotReady) - maxNamed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text + "; see " + command
}
