package standby

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

const verdictsDocument = "volumes/standby-verdicts"

// verdictLife is how long a verdict counts. The leader renews it once a minute.
const verdictLife = 3 * time.Minute

// Verdict is the leader's last answer of CheckFailover for a claim.
type Verdict struct {
	// Pair is the ID of the pair that was judged, or "".
	Pair    string    `json:"pair,omitempty"`
	Checked time.Time `json:"checked"`
	// Reason is why the claim would not fail over, or "".
	Reason string `json:"reason,omitempty"`
	// Since is when a claim that asks for Auto began to be without it, for whatever reasons.
	Since time.Time `json:"since,omitzero"`
	// Pods is what the last pods of the claim have shown.
	Pods LastPods `json:"pods,omitzero"`
}

// LastPods stands in for pods while they are absent and have no template, as those of operators.
type LastPods struct {
	Seen   time.Time `json:"seen,omitzero"`
	Shared Shared    `json:"shared,omitzero"`
	// Misfit is about the standby of the verdict's pair.
	Misfit Misfit `json:"misfit,omitzero"`
}

// Conclude returns the verdict that follows the last one. Its time is rounded, which saves writes.
func (v View) Conclude(last Verdict) Verdict {
	next := Verdict{Pair: v.Serving().ID, Checked: v.Now.Truncate(time.Minute), Pods: last.Pods}
	err := v.CheckFailover()
	if err == nil || errors.Is(err, ErrRebooting) {
		return next
	}
	next.Reason = describe(err)
	if v.Mode == Auto {
		next.Since = cmp.Or(last.Since, v.Now)
	}
	return next
}

// For returns whether the claim fails over with the current record of its pair, and otherwise the reason,
// if that is known. Until the first verdict, the record decides.
func (v Verdict) For(r Record, now time.Time) (failsOver bool, reason string) {
	isArmed := r.State == Armed || r.State == Promoted
	switch {
	case v.Checked.IsZero():
		return isArmed, ""
	case now.Sub(v.Checked) > verdictLife:
		return false, "could not check: the leader has not judged it for minutes"
	case v.Pair != r.ID:
		return false, ""
	}
	return isArmed && v.Reason == "", v.Reason
}

// Verdicts returns the verdicts of the claims with the annotation, by namespace/name.
func (s Store) Verdicts(ctx context.Context) (map[string]Verdict, error) {
	return state.Get[map[string]Verdict](ctx, s.Documents, verdictsDocument)
}

// SetVerdicts stores the result of Verdicts.
func (s Store) SetVerdicts(ctx context.Context, byClaim map[string]Verdict) error {
	if len(byClaim) == 0 {
		return state.Delete(ctx, s.Documents, verdictsDocument)
	}
	return state.Put(ctx, s.Documents, verdictsDocument, byClaim)
}
