//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// update rolls out both Deployments with the default strategy, which starts the new pod first.
func (c *careless) update(t *testing.T) {
	old := c.awaitPods(t, nil)
	c.admin().MustKubectl(t, "-n", "shop", "set", "env", "deployments", "--all", "RELEASE=2")
	c.awaitPods(t, old)
}

func (c *careless) deletePods(t *testing.T) {
	old := c.awaitPods(t, nil)
	c.admin().MustKubectl(t, "-n", "shop", "delete", "pods", "--all", "--wait=false")
	c.awaitPods(t, old)
}

// pruneAndRevert does what a Git controller does for a commit that drops the database, and for its revert.
func (c *careless) pruneAndRevert(t *testing.T) {
	c.admin().MustKubectlInput(t, c.manifests.database, "-n", "shop", "delete", "-f", "-")
	c.applyShop(t)
	c.command(t, c.awaitPrinted(t, "status", `to get it back: (kelp [^;"]+)`))
}

func (c *careless) deleteNamespace(t *testing.T) {
	c.admin().MustKubectl(t, "delete", "namespace", "shop")
	c.command(t, "kelp snapshot restore --namespace shop") // the manual's table: a namespace
}

func (c *careless) dropTable(t *testing.T) {
	c.findLastBackup(t, c.destroyed)
	c.inDatabase(t, "psql -c 'drop table if exists rows'")
	c.command(t, "kelp volume restore shop/data") // the manual's table: files in a volume
}

func (c *careless) reboot(t *testing.T) {
	rebootHost(t, c.home)
	operation("status", "--wait", "--timeout=1m")(t, c.home)
}

// destroyServer destroys the server of the database with its disk. Nobody replaces it.
func (c *careless) destroyServer(t *testing.T) {
	victim := c.home
	c.findLastBackup(t, victim.Name)
	scenario.Destroy(t, victim)
	c.hangUp[victim]()
	c.servers, c.destroyed = except(c.servers, victim), victim.Name
	go c.visitors[victim].Stop() // its last requests time out, for which the end of the test waits
	// With --yes, the user agrees to the restore that the command offers on a terminal.
	c.command(t, c.awaitPrinted(t, "doctor", `(kelp node lost `+victim.Name+`)`)+" --yes")
}

// findLastBackup must be called before a step destroys the data. A scheduled backup can be newer than the
// user's snapshot, and those on a destroyed server do not count.
func (c *careless) findLastBackup(t *testing.T, destroyed string) {
	t.Helper()
	var copies []struct {
		Kind, State string
		Time        time.Time
		Repository  struct{ Server string }
	}
	if err := json.Unmarshal([]byte(c.admin().MustShell(t, "kelp volume list shop/data -o json")), &copies); err != nil {
		t.Fatal(err)
	}
	c.lastBackup = c.saved
	for _, found := range copies {
		isBackup := found.Kind == "backup" && found.State == "usable" && found.Repository.Server != destroyed
		began := found.Time.Add(-time.Second) // a row has its time before it is committed
		if isBackup && began.After(c.lastBackup) {
			c.lastBackup = began
		}
	}
}

// awaitPrinted waits until kelp status or kelp doctor prints a command, which is the group of a pattern.
func (c *careless) awaitPrinted(t *testing.T, by, pattern string) (command string) {
	t.Helper()
	printed := regexp.MustCompile(pattern)
	hosts.Eventually(t, scenario.Ready, "kelp "+by+" prints a command that matches "+pattern, func(ctx context.Context) error {
		r, err := c.admin().Exec(ctx, "", hosts.KelpPath, by, "-o", "json")
		if err != nil {
			return err
		}
		found := printed.FindStringSubmatch(r.Stdout)
		if found == nil {
			return fmt.Errorf("it prints %s%s", r.Stdout, r.Stderr)
		}
		command = found[1]
		return nil
	})
	return command
}
