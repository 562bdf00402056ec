package addons

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis"
)

// omitted matches the last line of a message that does not list all errors.
var omitted = regexp.MustCompile(`^and \d+ more$`)

// describeFailed returns the finding about a manifest that has failed. Each kind that the cluster lacks is
// named once, after the other errors: a repository can have dozens of such objects, which would hide a mistake.
func describeFailed(o *apis.Addon) issue.Issue {
	var causes, kinds, advice, more []string
	names := map[string][]string{}
	for _, line := range strings.Split(o.Status.Message, "\n") {
		r, _ := references.ParseRejection(o.Spec.File, line)
		if omitted.MatchString(line) {
			more = []string{line + " errors"}
			continue
		}
		if r.UnknownIn == "" {
			causes = append(causes, line)
			continue
		}
		kind := r.Object.Kind + " in " + r.UnknownIn
		if names[kind] == nil {
			kinds = append(kinds, kind)
		}
		names[kind] = append(names[kind], r.Name())
		if step := adviseUnknownKind(r); !slices.Contains(advice, step) {
			advice = append(advice, step)
		}
	}
	f := issue.NewProblem(issue.SubjectManifests, o.Spec.File+" was not applied", o.Status.Message, suggest.Describe("addon", o))
	if len(kinds) == 0 {
		return f
	}
	if len(o.Status.Objects) > 0 {
		f.Text += " completely"
	}
	f.Cause = strings.Join(append(causes, "the cluster has no kind "+strings.Join(kinds, ", and no kind ")), "; ")
	for _, kind := range kinds {
		f.Details = append(f.Details, fmt.Sprintf("%s: %s", kind, issue.FirstNames(names[kind])))
	}
	f.Details = append(f.Details, more...)
	f.Next = append(advice, f.Next...)
	return f
}

func adviseUnknownKind(r references.Rejection) string {
	if r.NeedsAddon() {
		return "install the add-ons that provide these kinds, or remove their objects from the file"
	}
	return "correct the kind or the apiVersion of " + r.Object.Kind + " in " + r.UnknownIn + ", which this version of Kubernetes does not serve"
}
