package leader

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/tests/need"
)

// withAuto returns steps that follow the installation of a claim that fails over by itself.
func withAuto(on string, steps ...step) []step {
	return append([]step{{action: install, node: on}, {action: askForAuto}}, steps...)
}

// foundSequences are short forms of random sequences that have broken a rule. All are about one claim.
var foundSequences = map[string][]step{
	"node dies in a move": withAuto("agent",
		step{action: move, node: "server", fault: sourceDies, from: operation.StepStop, afterJobs: 1}),
	"node returns with an older disk": withAuto("agent",
		step{action: saveDisks}, step{action: write}, step{action: sendCopies}, step{action: revertDisk}, step{action: expireAll}),
	"node dies while its standby is replaced": withAuto("agent",
		step{action: replaceStandby, variant: 2}, step{action: cutOff}, step{action: expireAll}),
	"node dies after the swap of an import": withAuto("agent",
		step{action: importFiles, fault: sourceDies, from: operation.StepClean, afterJobs: 1}),
	"node dies in the swap of an import": withAuto("agent",
		step{action: importFiles, fault: sourceDies, from: operation.StepSwap, afterJobs: 1}),
	"node is lost after an undelete has brought back the source of a standby copy": {
		{action: install, node: "agent"}, {action: backUp}, {action: write}, {action: copyToStandby},
		{action: restoreVolume}, {action: undelete}, {action: declareLost},
	},
	"node dies before the data that a restore has replaced is in its trash": {
		{action: install, node: "other"}, {action: backUp}, {action: write},
		{action: restoreVolume, variant: 1, fault: targetDies, from: operation.StepClean, afterJobs: 1}, {action: bringBack},
	},
	"lost node returns to a cluster that is restored from before its loss": {
		{action: install, node: "agent"}, {action: backUp}, {action: declareLost, variant: 1, node: "server"}, {action: write},
		{action: restoreCluster, variant: 2},
	},
	"source of a move returns held to a restored cluster whose recovery was canceled": {
		{action: install, node: "agent"}, {action: backUp},
		{action: move, node: "other", fault: sourceDies, from: operation.StepClean, afterJobs: 1}, {action: write},
		{action: restoreCluster}, {action: bringBack}, {action: expireAll},
	},
	"cluster is restored after a node has died at the end of a restore": withAuto("other",
		step{action: backUp}, step{action: write}, step{action: sendCopies},
		step{action: restoreVolume, variant: 1, fault: sourceDies, from: operation.StepClean, afterJobs: 1}, step{action: restoreCluster, variant: 2}),
	"node goes back to before its upgrade": {
		{action: useFormat6}, {action: install, node: "agent"}, {action: saveDisks}, {action: upgrade}, {action: write},
		{action: backUp}, {action: revertDisk}, {action: backUp}, {action: expireBackups},
	},
	"node goes back to a stay of the volume before its first backup": {
		{action: install, node: "agent"}, {action: saveDisks}, {action: write}, {action: move, node: "other"}, {action: backUp},
		{action: move, node: "agent"}, {action: revertDisk}, {action: backUp}, {action: expireBackups},
	},
	"node is lost after its disk has gone back and was written to": withAuto("other",
		step{action: write}, step{action: saveDisks}, step{action: revertDisk, variant: 1}, step{action: evict}),
	"node is lost after its disk has gone back behind a backup": withAuto("other",
		step{action: write}, step{action: saveDisks}, step{action: backUp}, step{action: sendCopies}, step{action: revertDisk},
		step{action: write}, step{action: sendCopies}, step{action: evict}),
	"quorum has no spare server": withAuto("other",
		step{action: cutOff}, step{action: cutOff}),
	"cluster is restored without the target of a move": {
		{action: install, node: "server"}, {action: backUp}, {action: move, node: "agent"}, {action: backUp}, {action: write},
		{action: expireAll}, {action: cutOff}, {action: restoreCluster, snapshot: 1},
	},
}

func TestFoundSequencesBreakNoRule(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	for name, steps := range foundSequences {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range steps {
				steps[i].claim = sequenceClaims[0]
			}
			if found, taken := runSequence(t, steps); found.rule != "" {
				t.Errorf("%s:\n%s%s", found.rule, numbered(taken), found.details)
			}
		})
	}
}
