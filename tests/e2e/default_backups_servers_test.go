//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// keeperCluster is three servers without a bucket or directory. Each claim has a file with a note.
type keeperCluster struct {
	servers []*scenario.Server // the oldest first
	claims  []string
	lost    []string
}

// Three servers have no settings for backups. Each of them in turn is destroyed with its disk, and no volume is lost.
func TestBackupsSurviveTheLossOfEachServer(t *testing.T) {
	scenario.NeedThreeServers(t)
	one := scenario.OwnServer(t, scenario.SpecNamed("keep-1"), "")
	one.MustStartKelp(t)
	one.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	c := &keeperCluster{servers: []*scenario.Server{one}}
	two := c.join(t, "keep-2", "keep-2")
	three := c.join(t, "keep-3", "keep-3")
	for _, s := range c.servers {
		claim := "notes-" + s.Name
		s.DeployWithVolume(t, claim)
		c.claims = append(c.claims, claim)
	}
	c.write(t, "at first")

	t.Run("scheduled snapshots alternate", c.alternate)
	t.Run("a snapshot of the third server is on both keepers", func(t *testing.T) { c.saveRestoreDelete(t, three) })
	t.Run("a snapshot of the first server is on both keepers", func(t *testing.T) { c.saveRestoreDelete(t, one) })

	// These are no subtests, because their hosts must outlast them. One of the three is the leader.
	c.lose(t, three)
	c.join(t, "keep-4", "keep-4")
	c.lose(t, one)
	c.join(t, "keep-5", one.Name)
	c.lose(t, two)
	c.join(t, "keep-6", "keep-6")
	c.saveTwice(t, "at-last")
}

// join adds a server on a new host.
func (c *keeperCluster) join(t *testing.T, host, node string) *scenario.Server {
	t.Helper()
	running := c.servers[0]
	config := scenario.ServerConfig(running, running.MustShell(t, "kelp token create --role=server"))
	s := scenario.OwnServer(t, scenario.SpecNamed(host), fmt.Sprintf("%snode: {name: %s}\n", config, node))
	s.MustStartKelp(t)
	c.servers = append(c.servers, s)
	if len(c.servers) == 3 {
		s.AwaitVoters(t, scenario.Ready, 3, 0)
	}
	s.AwaitNode(t, node, scenario.Joined)
	return s
}

// write puts a note into each volume.
func (c *keeperCluster) write(t *testing.T, note string) {
	t.Helper()
	for _, claim := range c.claims {
		script := fmt.Sprintf("timeout 20 kelp kubectl exec deployment/%s -- sh -c 'echo %s | tee /data/note'", claim, note)
		c.servers[0].AwaitOutputWithin(t, scenario.Ready, script, note)
	}
}

func (c *keeperCluster) awaitNote(t *testing.T, claim, note string) {
	t.Helper()
	c.servers[0].AwaitOutputWithin(t, 2*scenario.Ready, "timeout 20 kelp kubectl exec deployment/"+claim+" -- cat /data/note", note)
}

// alternate shortens the schedule until there are four snapshots, of which the oldest two servers must have every other.
func (c *keeperCluster) alternate(t *testing.T) {
	const prefix = "turn-"
	end := c.servers[0].ScheduleSnapshots(t, "turn", 10*time.Second)
	defer end()
	var names []string // turn-SERVER-TIME.snapshot.zst
	hosts.Eventually(t, 4*scenario.Ready, "there are four scheduled snapshots", func(context.Context) error {
		names = nil
		for _, s := range c.servers {
			names = append(names, s.SnapshotsNamed(t, prefix)...)
		}
		if len(names) < 4 {
			return fmt.Errorf("there are only %q", names)
		}
		return nil
	})
	timeOf := func(name string) string { return name[strings.LastIndex(name, "-"):] }
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(timeOf(a), timeOf(b)) })
	var order []string
	for _, name := range names[:4] {
		server := strings.TrimSuffix(strings.TrimPrefix(name, prefix), timeOf(name))
		order = append(order, server)
		set, _, _ := strings.Cut(name, ".")
		c.checkBackups(t, set, server)
	}
	if got := strings.Join(order, " "); got != "keep-1 keep-2 keep-1 keep-2" && got != "keep-2 keep-1 keep-2 keep-1" {
		t.Errorf("the snapshots were saved on %s", got)
	}
}

// checkBackups fails the test unless exactly these servers have each volume of the snapshots with a prefix.
func (c *keeperCluster) checkBackups(t *testing.T, prefix string, servers ...string) {
	t.Helper()
	for _, claim := range c.claims {
		got := c.servers[0].ServersWithBackup(t, claim, prefix)
		slices.Sort(got)
		if !slices.Equal(got, servers) {
			t.Errorf("the backups of %s in %s are on %q, want %q", claim, prefix, got, servers)
		}
	}
}

// saveRestoreDelete treats a snapshot on one server as if it had no copies.
func (c *keeperCluster) saveRestoreDelete(t *testing.T, on *scenario.Server) {
	name := "asked-on-" + on.Name
	c.write(t, name)
	t.Log(on.MustShell(t, "kelp snapshot save --name="+name+" 2>&1"))
	for _, keeper := range c.servers[:2] {
		if got := keeper.SnapshotsNamed(t, name); len(got) != 1 {
			t.Errorf("%s has the snapshots %q, want one", keeper.Name, got)
		}
	}
	c.checkBackups(t, name, "keep-1", "keep-2")

	c.write(t, "a mistake")
	claim := "notes-" + on.Name
	t.Log(on.MustShell(t, "kelp volume restore "+claim+" --snapshot "+name+" 2>&1"))
	c.awaitNote(t, claim, name)

	on.MustShell(t, "kelp snapshot delete "+strings.Join(on.SnapshotsNamed(t, name), " "))
	for _, s := range c.servers {
		if got := s.SnapshotsNamed(t, name); len(got) > 0 {
			t.Errorf("after the deletion on %s, %s still has %q", on.Name, s.Name, got)
		}
	}
}

// saveTwice saves a snapshot with its name as the note, and fails the test unless two servers have each volume.
func (c *keeperCluster) saveTwice(t *testing.T, name string) {
	t.Helper()
	c.write(t, name)
	t.Log(c.servers[0].MustShell(t, "kelp snapshot save --name="+name+" 2>&1"))
	for _, claim := range c.claims {
		got := c.servers[0].ServersWithBackup(t, claim, name)
		if len(got) != 2 || got[0] == got[1] {
			t.Fatalf("the backups of %s in %s are on %q, want two servers", claim, name, got)
		}
	}
}

// lose destroys a server that has the newest backups. Its volumes must get the snapshot before these, and the
// other volumes must keep their data.
func (c *keeperCluster) lose(t *testing.T, victim *scenario.Server) {
	t.Helper()
	saved, later := "before-loss-of-"+victim.Name, "only backed up on "+victim.Name
	c.saveTwice(t, saved)
	want := map[string]string{}
	for _, claim := range c.claims {
		want[claim] = later
		if victim.Volume(t, claim).Node == victim.Name {
			want[claim] = saved
		}
	}
	c.write(t, later)
	victim.MustShell(t, "kelp volume backup")

	scenario.Destroy(t, victim)
	c.servers = slices.DeleteFunc(c.servers, func(s *scenario.Server) bool { return s == victim })
	running := c.servers[0]
	hosts.Eventually(t, scenario.Ready, "a remaining server is the leader", func(ctx context.Context) error {
		holder, err := running.Kubectl(ctx, "--request-timeout=10s", "-n", "kube-system", "get", "lease", "kelp", "-o", "jsonpath={.spec.holderIdentity}")
		if err == nil && strings.HasPrefix(holder, victim.Name) {
			return fmt.Errorf("the leader is %s", holder)
		}
		return err
	})
	const copyOut = "timeout 5m kelp volume restore %s --snapshot %s --to copy --node %s 2>&1; kelp kubectl delete pvc copy"
	if len(c.lost) == 1 { // the first server has saved the snapshot, and is only known to be down
		t.Log(running.MustShell(t, fmt.Sprintf(copyOut, c.claims[1], saved+"-"+victim.Name, running.Name)))
	}
	c.lost = append(c.lost, victim.Name)
	running.MustShell(t, "kelp node evict "+victim.Name)
	t.Log(running.MustShell(t, "timeout 5m kelp volume restore --lost 2>&1"))
	for _, claim := range c.claims {
		c.awaitNote(t, claim, want[claim])
	}
}
