package leader

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// divergedNotice is for how long passes try to record the event of a diverged copy.
const divergedNotice = 10 * time.Minute

// retiredAs returns how the copy of a pair goes to the trash. It keeps its reason only if the disk of the
// primary has had all its writes. Otherwise it never expires.
func (p *pairs) retiredAs(ctx context.Context, machines map[string]standby.Machine, pair standby.Pair, reason volumedir.Reason) (volumedir.Origin, error) {
	kept := volumedir.Origin{Reason: volumedir.NodeLost}
	node := machines[pair.Primary]
	mark := machines[pair.Standby].Replicas[pair.ID].Copy
	if !node.Responds() || !machines[pair.Standby].Responds() {
		return kept, nil
	}
	if !node.Covers(pair.ID, mark) {
		// Both machines were asked at once, so the copy can be later than the answer of the node.
		again, err := p.SurveyStandbys(ctx, pair.Primary)
		if err != nil {
			return kept, fmt.Errorf("compare standby copy with node %s: %w", pair.Primary, err)
		}
		node.Survey = again
	}
	_, present := node.Volumes[pair.Directory]
	if node.Covers(pair.ID, mark) {
		return volumedir.Origin{Reason: reason, SourceLeft: reason == volumedir.StandbyEnded && !present}, nil
	}
	isAllThatIsLeft := reason == volumedir.NodeLost && !present
	kept.Diverged = !isAllThatIsLeft
	return kept, nil
}

// noteDiverged tells the owner of a claim once of each diverged copy that a server has just kept.
func (p *pairs) noteDiverged(ctx context.Context, c *pairedClaim) {
	claim := c.volume.Claim
	if claim == nil {
		return
	}
	for _, m := range c.Machines {
		for _, e := range m.Diverged {
			if !m.Server || e.Claim != c.Claim || c.Now.Sub(e.Deleted) > divergedNotice {
				continue
			}
			problem := standby.Diverged(m.Name, e)
			kubeclient.Record(ctx, p.Kube, kubeclient.Event{
				Object:  corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
				Warning: true, Once: true, Component: "volumes", Reason: "StandbyDiverged", Message: problem.Cause + "; " + problem.Remedy,
			})
		}
	}
}
