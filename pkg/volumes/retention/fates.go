package retention

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Judged is the result of a search, with all that the fates of its copies depend on.
type Judged struct{ volumes.Found }

// Fates returns the fate of each copy.
func (j Judged) Fates() map[copies.ID]volumedir.Fate { return copies.Fates(j.Facts, j.ByClaim) }

// With returns the result with a later state of a repository.
func (j Judged) With(r repository.Record) Judged {
	j.Facts.Repositories = maps.Clone(j.Facts.Repositories)
	j.Facts.Repositories[r.Name] = r
	j.ByClaim = copies.List(j.Facts)
	return j
}

// Repositories returns the records that the search has read, by name.
func (j Judged) Repositories() map[string]repository.Record { return j.Facts.Repositories }

// IsMoving reports whether a repository belongs to a move that has not finished.
func (j Judged) IsMoving(r repository.Record) bool {
	op := j.Operations[operation.TransferName(r.Claim)]
	return op.Active() && op.ID == r.Move
}

// JudgeCopies is FindCopies for a caller that needs the fates.
func (c Keeper) JudgeCopies(ctx context.Context, s volumes.Search) (Judged, error) {
	found, err := c.FindCopies(ctx, s)
	if err != nil {
		return Judged{}, err
	}
	return c.Judge(ctx, found, s.Timeout)
}

// Judge adds the facts for the fates to a search. Timeout replaces the time that a witness may take.
func (c Keeper) Judge(ctx context.Context, f volumes.Found, timeout time.Duration) (Judged, error) {
	review, err := c.readReview(ctx)
	if err != nil {
		return Judged{}, err
	}
	r := &f.Facts.Retention
	if !review.WantsBackups {
		r.Restored = review.Gap.To
	}
	r.Reviewed = map[string]bool{}
	for name, node := range review.Nodes {
		r.Reviewed[name] = node.Done
	}
	if err := c.askWitnesses(ctx, &f, cmp.Or(timeout, volumes.AskTimeout)); err != nil {
		return Judged{}, err
	}
	return c.judgeBackups(ctx, f)
}

// askWitnesses adds what the nodes confirm about the volumes of which the trash has spare copies.
func (c Keeper) askWitnesses(ctx context.Context, f *volumes.Found, timeout time.Duration) error {
	asked := copies.Witnesses(f.Facts, f.ByClaim)
	r := &f.Facts.Retention
	r.Gone = map[string]bool{}
	var responding []string
	for name := range asked {
		gone, err := c.GoneOrLost(ctx, name)
		if err != nil {
			return err
		}
		r.Gone[name] = gone
		if node, isMember := f.Facts.Nodes[name]; isMember && node.Err == nil {
			responding = append(responding, name)
		}
	}
	r.Surveys = map[string]copies.Survey{}
	for _, a := range fanout.Ask(ctx, responding, timeout, func(ctx context.Context, name string) (copies.Survey, error) {
		return c.surveyArrivals(ctx, name, asked[name])
	}) {
		if a.Err == nil { // without a survey, the copies stay
			r.Surveys[a.Machine] = a.Value
		}
	}
	return nil
}

func (c Keeper) surveyArrivals(ctx context.Context, node string, ids []string) (copies.Survey, error) {
	result := copies.Survey{Arrivals: map[string]bool{}}
	for batch := range slices.Chunk(ids, idsPerJob) {
		survey, err := c.SurveyStandbys(ctx, node, batch...)
		if err != nil {
			return copies.Survey{}, err
		}
		result.Survey = survey
		for i, id := range batch {
			result.Arrivals[id] = i < len(survey.Arrived) && survey.Arrived[i]
		}
	}
	return result, nil
}

// judgeBackups adds the sets and the operations. The sets are read last, so that each listed backup has its set.
func (c Keeper) judgeBackups(ctx context.Context, f volumes.Found) (Judged, error) {
	sets, err := c.Sets(ctx)
	if err != nil {
		return Judged{}, err
	}
	r := &f.Facts.Retention
	r.Unscanned, err = c.unscanned(ctx, f.Facts)
	if err != nil {
		return Judged{}, err
	}
	r.Sets = map[string]bool{}
	for _, set := range sets {
		r.Sets[set.Name] = true
	}
	r.Skipped = skipped(f.Facts, sets)
	r.Restoring = map[string]bool{}
	r.Transferring = map[string]bool{}
	for _, op := range f.Operations {
		if op.Active() && op.Transfer != nil {
			r.Restoring[op.Transfer.Backup.ID] = true
		}
	}
	for _, record := range f.Facts.Repositories {
		op := f.Operations[operation.TransferName(record.Claim)]
		justMoved := op.Transfer != nil && f.Facts.Now.Sub(op.Finished) < time.Minute && !op.Transfer.InPlace()
		r.Transferring[record.Claim] = op.Active() || justMoved
	}
	return Judged{f}, nil
}

// skipped returns the repositories whose volume is missing from the last snapshot in their location. The sets must
// start with the oldest.
func skipped(f copies.Facts, sets []volumes.Set) map[string]bool {
	last := map[repository.Location]volumes.Set{}
	for _, set := range sets {
		if !set.Standalone && !set.Finished.IsZero() && !set.Location.InBucket() {
			last[set.Location] = set
		}
	}
	found := map[string]bool{}
	for _, r := range f.Repositories {
		isLacking := slices.ContainsFunc(last[r.Location].Lacking, func(l volumes.Lack) bool { return l.Claim == r.Claim })
		found[r.Name] = isLacking && !f.GoneServers[r.Location.Server]
	}
	return found
}

// JudgeRepositories is JudgeCopies for a caller that needs only the fates of backups. With names, it reads only these
// repositories, which must include all of the claim and of their lineages. It asks the nodes only if a volume is no
// longer wanted.
func (c Keeper) JudgeRepositories(ctx context.Context, claim string, names ...string) (Judged, error) {
	before, err := c.Operations.List(ctx)
	if err != nil {
		return Judged{}, err
	}
	found, err := c.FindBackups(ctx, names...)
	if err != nil {
		return Judged{}, err
	}
	for _, r := range found.Facts.Repositories {
		if r.HasBackups() && !found.Facts.Wants(r) {
			found, err = c.AskNodes(ctx, found, volumes.Search{Claim: claim, OnlyTrash: true, Timeout: volumes.QuickTimeout})
			break
		}
	}
	if err != nil {
		return Judged{}, err
	}
	j, err := c.judgeBackups(ctx, found)
	for _, r := range j.Facts.Repositories {
		// A transfer that has ended during the search can have given the data back to its claim.
		if name := operation.TransferName(r.Claim); before[name].Active() || before[name].ID != j.Operations[name].ID {
			j.Facts.Retention.Transferring[r.Claim] = true
		}
	}
	return j, err
}

// IsWanted reports whether the user still wants backups of a volume, as the API has it now.
func (c Keeper) IsWanted(ctx context.Context, v volumes.Volume) (bool, error) {
	found, err := c.FindObjects(ctx)
	return err == nil && found.Facts.Wants(repository.Record{Claim: v.Name(), Volume: v.PV.Name}), err
}

// readReview returns the review of this server's epoch.
func (c Keeper) readReview(ctx context.Context) (volumes.Review, error) {
	r, err := state.Get[volumes.Review](ctx, c.Documents, volumes.ReviewDocument)
	if c.ServerEpoch != nil && c.ServerEpoch.ID != "" && r.Epoch != c.ServerEpoch.ID { // nodes can ask before the server has stored the review
		r = volumes.Review{Gap: copies.Gap{To: c.ServerEpoch.At}}
	}
	return r, err
}

// unscanned returns the repositories from before a restore that have backups without stamps, while no scan has read
// which of them must stay. That wait ends after a time only if the location may be gone for good, or is a bucket, in
// which kelp deletes no such repository.
func (c Keeper) unscanned(ctx context.Context, f copies.Facts) (map[string]bool, error) {
	if c.ServerEpoch == nil {
		return nil, nil
	}
	scanned, err := state.Get[volumes.Scans](ctx, c.Documents, volumes.ScannedDocument)
	if err != nil {
		return nil, err
	}
	waiting := map[string]bool{}
	for _, r := range f.Repositories {
		if r.Epoch == c.ServerEpoch.ID || !r.HasBackups() || r.Backups[0].Stamp.IsRecorded() || scanned.Epochs[volumes.ScanKey(r.Location)] == c.ServerEpoch.ID {
			continue
		}
		mayBeGone := f.GoneServers[r.Location.Server] || r.Missing() || r.Location.InBucket()
		waiting[r.Name] = !mayBeGone || time.Since(c.ServerEpoch.At) < volumes.InheritAfter
	}
	return waiting, nil
}
