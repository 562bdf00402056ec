//go:build e2e

package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// removeHostRestic removes the restic that a host has from the machine's root file system.
const removeHostRestic = `for dir in $(echo "$PATH" | tr : ' '); do rm -f "$dir/restic"; done
if command -v restic; then exit 1; fi`

// listUnpackedRestic prints the files of the embedded restic, which kelp unpacks at its first use.
const listUnpackedRestic = "find " + scenario.DataDir + "/bin -name 'restic*'"

// A host has no restic and no settings for backups. A snapshot still brings back a table of a busy database.
func TestDroppedTableComesBackWithoutSetup(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("dropped"), "")
	s.MustShell(t, removeHostRestic)
	s.MustStartKelp(t)
	s.MustShell(t, "kelp snapshot save --name=empty")
	if files := s.MustShell(t, listUnpackedRestic); files != "" {
		t.Errorf("a cluster without volumes has unpacked restic:\n%s", files)
	}

	const claim = "default/data-bank-0"
	s.ImportStandIns(t, scenario.PostgresImage)
	bank := scenario.Postgres{Namespace: "default", Name: "bank"}
	s.Apply(t, bank.Manifest())
	bank.Query(t, s, "create table orders as select generate_series(1, 1000) as id")
	saved := bank.AwaitTransactions(t, s, 0, "true")
	awaitUnprotected(t, s, claim)

	t.Log(s.MustShell(t, "kelp snapshot save 2>&1"))
	if s.MustShell(t, listUnpackedRestic) == "" {
		t.Error("the snapshot has not used the embedded restic")
	}
	awaitUnprotected(t, s, claim+" without a copy on another machine")

	bank.Query(t, s, "drop table orders")
	t.Log(s.MustShell(t, "kelp volume restore "+claim+" 2>&1"))
	if got := bank.Query(t, s, "select count(*), sum(id) from orders"); got != "1000|500500" {
		t.Errorf("the number and the sum of the restored rows are %s", got)
	}
	bank.AwaitTransactions(t, s, saved-1, "true")
	bank.CheckFiles(t, s)
}

// awaitUnprotected waits until kelp status succeeds, and its last line calls something unprotected.
func awaitUnprotected(t *testing.T, s *scenario.Server, what string) {
	t.Helper()
	want := "all is well; unprotected: " + what
	hosts.Eventually(t, scenario.Ready, "the last line of the status begins with "+want, func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "status")
		if err != nil {
			return err
		}
		lines := strings.Split(strings.TrimSpace(out), "\n")
		if !strings.HasPrefix(lines[len(lines)-1], want) {
			return errors.New(out)
		}
		return nil
	})
}
