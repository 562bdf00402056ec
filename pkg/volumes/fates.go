package volumes

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Judged is the result of a search, with all that the fates of its copies depend on.
type Judged struct{ Found }

// Fates returns the fate of each copy.
func (j Judged) Fates() map[copies.ID]volumedir.Fate { return copies.Fates(j.facts, j.byClaim) }

// With returns the result with a later state of a repository.
func (j Judged) With(r repository.Record) Judged {
	j.facts.Repositories = maps.Clone(j.facts.Repositories)
	j.facts.Repositories[r.Name] = r
	j.byClaim = copies.List(j.facts)
	return j
}

// Repositories returns the records that the search has read, by name.
func (j Judged) Repositories() map[string]repository.Record { return j.facts.Repositories }

// IsMoving reports whether a repository belongs to a move that has not finished.
func (j Judged) IsMoving(r repository.Record) bool {
	op := j.operations[operation.TransferName(r.Claim)]
	return op.Active() && op.ID == r.Move
}

// JudgeCopies is FindCopies for a caller that needs the fates.
func (c *Cluster) JudgeCopies(ctx context.Context, s Search) (Judged, error) {
	found, err := c.FindCopies(ctx, s)
	if err != nil {
		return Judged{}, err
	}
	return c.judge(ctx, found, s.Timeout)
}

// judge adds the facts for the fates to a search. Timeout replaces the time that a witness may take.
func (c *Cluster) judge(ctx context.Context, f Found, timeout time.Duration) (Judged, error) {
	review, err := c.readReview(ctx)
	if err != nil {
		return Judged{}, err
	}
	r := &f.facts.Retention
	if !review.WantsBackups {
		r.Restored = review.Gap.To
	}
	r.Reviewed = map[string]bool{}
	for name, node := range review.Nodes {
		r.Reviewed[name] = node.Done
	}
	if err := c.askWitnesses(ctx, &f, cmp.Or(timeout, askTimeout)); err != nil {
		return Judged{}, err
	}
	return c.judgeBackups(ctx, f)
}

// askWitnesses adds what the nodes confirm about the volumes of which the trash has spare copies.
func (c *Cluster) askWitnesses(ctx context.Context, f *Found, timeout time.Duration) error {
	asked := copies.Witnesses(f.facts, f.byClaim)
	r := &f.facts.Retention
	r.Gone = map[string]bool{}
	var responding []string
	for name := range asked {
		gone, err := c.GoneOrLost(ctx, name)
		if err != nil {
			return err
		}
		r.Gone[name] = gone
		if node, isMember := f.facts.Nodes[name]; isMember && node.Err == nil {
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

func (c *Cluster) surveyArrivals(ctx context.Context, node string, ids []string) (copies.Survey, error) {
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
func (c *Cluster) judgeBackups(ctx context.Context, f Found) (Judged, error) {
	sets, err := c.Sets(ctx)
	if err != nil {
		return Judged{}, err
	}
	r := &f.facts.Retention
	r.Unscanned, err = c.unscanned(ctx, f.facts)
	if err != nil {
		return Judged{}, err
	}
	r.Sets = map[string]bool{}
	for _, set := range sets {
		r.Sets[set.Name] = true
	}
	r.Restoring = map[string]bool{}
	r.Transferring = map[string]bool{}
	for _, op := range f.operations {
		if op.Active() && op.Transfer != nil {
			r.Restoring[op.Transfer.Backup.ID] = true
		}
	}
	for _, record := range f.facts.Repositories {
		op := f.operations[operation.TransferName(record.Claim)]
		justMoved := op.Transfer != nil && f.facts.Now.Sub(op.Finished) < time.Minute && op.Transfer.Source != op.Transfer.Target
		r.Transferring[record.Claim] = op.Active() || justMoved
	}
	return Judged{f}, nil
}

// JudgeRepositories is JudgeCopies for a caller that needs only the fates of backups. With names, it reads only these
// repositories, which must include all of the claim and of their lineages. It asks the nodes only if a volume is no
// longer wanted.
func (c *Cluster) JudgeRepositories(ctx context.Context, claim string, names ...string) (Judged, error) {
	before, err := c.Operations.List(ctx)
	if err != nil {
		return Judged{}, err
	}
	found, err := c.findBackups(ctx, names...)
	if err != nil {
		return Judged{}, err
	}
	for _, r := range found.facts.Repositories {
		if r.HasBackups() && !found.facts.Wants(r) {
			found, err = c.askNodes(ctx, found, Search{Claim: claim, OnlyTrash: true, Timeout: QuickTimeout})
			break
		}
	}
	if err != nil {
		return Judged{}, err
	}
	j, err := c.judgeBackups(ctx, found)
	for _, r := range j.facts.Repositories {
		// A transfer that has ended during the search can have given the data back to its claim.
		if name := operation.TransferName(r.Claim); before[name].Active() || before[name].ID != j.operations[name].ID {
			j.facts.Retention.Transferring[r.Claim] = true
		}
	}
	return j, err
}

// IsWanted reports whether the user still wants backups of a volume, as the API has it now.
func (c *Cluster) IsWanted(ctx context.Context, v Volume) (bool, error) {
	found, err := c.findObjects(ctx)
	return err == nil && found.facts.Wants(repository.Record{Claim: v.Name(), Volume: v.PV.Name}), err
}
