//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// awaitVolume waits until the cluster accepts writes, and the volume has a node that works and a writer.
func (c *chaos) awaitVolume(t *testing.T, s *scenario.Server) {
	t.Helper()
	if c.down == nil || c.down == c.volume.node {
		c.heal(t)
	}
	c.writer.awaitWrite(t)
	c.checkRecords(t, s)
}

// runVolume runs kelp volume, which must succeed.
func runVolume(t *testing.T, s *scenario.Server, args ...string) {
	t.Helper()
	followVolume(t, s, func() {}, args...)
}

// runVolumeAndKill is like runVolume, but kills kelp on another machine at a random line of the progress.
func (c *chaos) runVolumeAndKill(t *testing.T, s *scenario.Server, args ...string) {
	t.Helper()
	victim, lines := pick(c, except(c.machines(), s)), 1+c.random.IntN(3)
	followVolume(t, s, func() {
		lines--
		if lines == 0 {
			c.log("kill on %s", victim.Name)
			killKelp(t, victim)
		}
	}, args...)
}

// followVolume runs kelp volume, and calls progress after each line that it prints. It repeats the command
// only while the recovery after the restore of a snapshot has the claim.
func followVolume(t *testing.T, s *scenario.Server, progress func(), args ...string) {
	t.Helper()
	hosts.Eventually(t, volumeLimit, "kelp volume "+strings.Join(args, " "), func(context.Context) error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*volumeLimit)
		defer cancel()
		cmd := s.Command(ctx, append([]string{hosts.KelpPath, "volume"}, args...)...)
		stderr, err := cmd.StderrPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		var printed strings.Builder
		for scanner := bufio.NewScanner(stderr); scanner.Scan(); progress() {
			printed.WriteString(scanner.Text() + "\n")
		}
		err = cmd.Wait()
		if err != nil && !strings.Contains(printed.String(), recordsClaim+" is in progress") {
			t.Fatalf("kelp volume %s on %s: %v:\n%s", strings.Join(args, " "), s.Name, err, &printed)
		}
		return err
	})
}

// trashedVolume is an element of the output of kelp volume list --deleted -o json.
type trashedVolume struct{ ID, Claim, Node, Reason string }

func listTrash(ctx context.Context, s *scenario.Server) (list []trashedVolume, err error) {
	out, err := s.Run(ctx, hosts.KelpPath, "volume", "list", "--deleted", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	return list, err
}

// trash returns the IDs that are in the trash of the volume's node. It reads the disk, because a list
// lacks the entries of a node that does not respond yet.
func (c *chaos) trash(t *testing.T) []string {
	t.Helper()
	return strings.Fields(c.volume.node.MustShell(t, "test ! -e "+trashDir+" || ls "+trashDir))
}

// awaitTrashed waits until kelp lists data of the claim on the volume's node with a reason and a new ID,
// and returns that.
func (c *chaos) awaitTrashed(t *testing.T, s *scenario.Server, before []string, reason string) (id string) {
	t.Helper()
	hosts.Eventually(t, 4*scenario.Soon, "the "+reason+" data is in the trash of "+c.volume.node.Name, func(ctx context.Context) error {
		list, err := listTrash(ctx, s)
		for _, entry := range list {
			want := trashedVolume{ID: entry.ID, Claim: recordsClaim, Node: c.volume.node.Name, Reason: reason}
			if entry == want && !slices.Contains(before, entry.ID) {
				id = entry.ID
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("the trash has %+v", list))
	})
	return id
}
