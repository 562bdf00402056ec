package cluster

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

// recordLife is for how long after its last confirmation the record shows what worked before a node.
const recordLife = time.Minute

// waitingRecordLife replaces recordLife while the request waits for a node that is not ready, or for etcd. That
// wait has a limit, which a new record would begin again.
const waitingRecordLife = 10 * time.Minute

// needsNewRecord reports whether a node is about to begin after a wait. An application that has failed
// during the wait would otherwise count against that node. An upgrade that has changed a node keeps its record,
// because the new version may be the cause, and the way back is still open.
func (v View) needsNewRecord(s apis.UpgradeStatus) bool {
	g := s.Gate
	life := recordLife
	if v.Status.WaitingSince != nil {
		life = waitingRecordLife
	}
	if g == nil || !g.Recorded || g.LastWell == nil || v.Now.Sub(g.LastWell.Time) <= life {
		return false
	}
	if anyBusy(s) || allOver(s) || v.pause() != "" {
		return false
	}
	if v.Spec.Action == "" {
		return !hasBegun(s) && !slices.ContainsFunc(s.Nodes, v.isHeld)
	}
	awaitsCheck := hasBegun(s) && !lastChanged(s).Checked
	return !awaitsCheck && slices.ContainsFunc(s.Nodes, v.mayBegin)
}
