//go:build e2e && release

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// saveVolumeDisk copies the file with the btrfs of a host. The function revert stops kelp and puts that copy
// in place, as the restore of a virtual machine does. No pod may use a volume then.
func saveVolumeDisk(t *testing.T, s *scenario.Server) (revert func()) {
	t.Helper()
	const variables = "dir=" + scenario.DataDir + `/storage; disk=$(findmnt --fstab -no SOURCE "$dir"); `
	s.MustShell(t, variables+`fsfreeze -f "$dir"; trap 'fsfreeze -u "$dir"' EXIT; cp --sparse=always "$disk" "$disk.saved"`)
	return func() {
		t.Helper()
		s.MustStopKelp(t)
		// The kernel can still know the file system, and would refuse an older state with the same ID.
		s.MustShell(t, variables+`umount "$dir"; mv "$disk.saved" "$disk"; btrfstune -fu "$disk"; mount "$dir"`)
	}
}
