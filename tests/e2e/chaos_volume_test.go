//go:build e2e

package e2e

import (
	"slices"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The steps in this file, and the drill, run their commands on the server s.

// move moves the volume. Meanwhile a server is down, or kelp is killed on a machine.
func (c *chaos) move(t *testing.T, s *scenario.Server) {
	c.awaitVolume(t, s)
	source := c.volume.node
	target := pick(c, except(c.machines(), source))
	c.log("from %s to %s", source.Name, target.Name)
	if c.down != nil {
		runVolume(t, s, "move", recordsClaim, target.Name)
	} else {
		before := c.trash(t)
		c.runVolumeAndKill(t, s, "move", recordsClaim, target.Name)
		c.awaitTrashed(t, s, before, "moved")
	}
	c.volume.node, c.snapshot = target, nil // the snapshot expects the volume on the source
	c.checkRecords(t, s)
}

// restoreVolume restores a backup over the volume, and then undeletes the data that this has replaced.
func (c *chaos) restoreVolume(t *testing.T, s *scenario.Server) {
	c.heal(t) // each node lists its own trash
	c.awaitVolume(t, s)
	backup := c.backUpVolume(t, s)
	c.awaitRecord(t)
	earlier, before := runsOf(c.acknowledged(t)), c.trash(t)

	c.runVolumeAndKill(t, s, "restore", recordsClaim)
	c.awaitRecord(t)
	restored := readRecords(t, s)
	if len(restored) < len(backup) || !slices.Equal(restored[:len(backup)], backup) {
		t.Fatalf("the %d restored records do not start with the %d of the backup", len(restored), len(backup))
	}
	for run := range runsOf(restored[len(backup):]) {
		if earlier[run] {
			t.Fatalf("the restored volume has records of the run %s that are not in the backup", run)
		}
	}
	c.awaitTrashed(t, s, before, "replaced")

	c.heal(t)
	before = c.trash(t)
	runVolume(t, s, "undelete", recordsClaim)
	id := c.awaitTrashed(t, s, before, "replaced")
	trashed := parseRecords(t, c.volume.node.MustShell(t, "cat "+trashDir+"/"+id+"/data/records"))
	expectRecords(t, "the trash", trashed, backup)
	later := runsOf(trashed[len(backup):])
	expectRecords(t, "the trash", trashed, slices.DeleteFunc(c.acknowledged(t), func(r record) bool { return !later[r.run()] }))
	for run := range later {
		if earlier[run] {
			t.Fatalf("the undelete has moved records of the run %s to the trash", run)
		}
		c.volume.undone[run] = true
	}
	c.checkRecords(t, s)
}

// backUpVolume backs up the volume to a server, and returns the records that plain restic reads there.
func (c *chaos) backUpVolume(t *testing.T, s *scenario.Server) []record {
	want := c.acknowledged(t)
	operation("volume", "backup", recordsClaim)(t, s)
	s.InstallOldestRestic(t)
	backup := parseRecords(t, s.MustShell(t, `credentials=$(`+hosts.KelpPath+` volume credentials `+recordsClaim+`)
eval "$credentials"
target=$(mktemp -d)
restic restore latest --no-lock --no-cache --target "$target" >&2
cat "$target"/*/records`))
	expectRecords(t, "the backup", backup, want)
	return backup
}

// undelete deletes the claim under the writer, and brings it back.
func (c *chaos) undelete(t *testing.T, s *scenario.Server) {
	c.heal(t)
	c.awaitVolume(t, s)
	before := c.trash(t)
	s.MustKubectl(t, "-n", "keep", "delete", "pvc", "records", "--wait=false")
	s.MustKubectl(t, "-n", "keep", "delete", "pods", "--selector=app=records", "--wait=false")
	c.awaitTrashed(t, s, before, "deleted")
	runVolume(t, s, "undelete", recordsClaim)
	c.snapshot = nil // it has the former claim
	c.checkRecords(t, s)
}
