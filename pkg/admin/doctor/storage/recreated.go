package storage

import (
	"fmt"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// recreatedClaims reports the claims that were created again without their data. Test clusters do that all day, so
// the claims that lived only briefly share one note.
func recreatedClaims(e evidence.Evidence) (list []finding.Finding) {
	var notes finding.Groups
	for _, formers := range e.Kept.Recreated {
		for i, former := range formers {
			if i > 0 && !former.Kept {
				continue
			}
			f := formerVolume(former, len(formers))
			if former.ShortLived {
				f.Level = finding.Note
				notes.Add("", f)
				continue
			}
			list = append(list, f.Of(health.Problem{Code: health.VolumeRecreated, Object: former.Claim}))
		}
	}
	return append(list, notes.Findings()...)
}

// formerVolume returns the warning about one of the former volumes of a claim.
func formerVolume(former copies.Former, count int) finding.Finding {
	f := finding.NewWarning(finding.SubjectVolumes, former.Headline(), former.Details(), former.Advice()...)
	f.Name = former.Claim
	if count > 1 {
		f.Next = append(f.Next, fmt.Sprintf("to compare all %d former volumes: kelp volume list %s", count, former.Claim))
	}
	return f
}
