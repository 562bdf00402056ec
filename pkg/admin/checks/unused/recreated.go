package unused

import (
	"fmt"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// recreatedClaims reports the claims that were created again, and wait for their former data or lack it.
func recreatedClaims(e observe.Evidence) (list []issue.Issue) {
	for _, formers := range e.Kept.Recreated {
		list = append(list, formerVolumes(formers).Of(health.Problem{Code: health.VolumeRecreated, Object: formers[0].Claim}))
	}
	return list
}

// formerVolumes returns the finding about the former volumes of a claim. It proposes the newest.
func formerVolumes(formers []copies.Former) issue.Issue {
	newest := formers[0]
	f := issue.NewWarning(issue.SubjectVolumes, newest.Headline(), newest.Details(), newest.Advice()...)
	f.About.Name = newest.Claim
	if newest.Awaited {
		f.Level = issue.Problem
	}
	if len(formers) > 1 {
		f.Next = append(f.Next, fmt.Sprintf("to compare all %d former volumes: kelp volume list %s", len(formers), newest.Claim))
	}
	return f
}
