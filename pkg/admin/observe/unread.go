package observe

import (
	"maps"
	"regexp"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// AllApplications names them in the last line of the status.
const AllApplications = "the applications"

func sourceNamed(name Source) source {
	return sources[slices.IndexFunc(sources, func(s source) bool { return s.name == name })]
}

// Has reports whether the scope includes some sources.
func (s Scope) Has(names ...Source) bool {
	return !slices.ContainsFunc(names, func(name Source) bool { return sourceNamed(name).scopes&(1<<s) == 0 })
}

// Lacks reports whether one of some sources could not be read.
func (e Evidence) Lacks(names ...Source) bool {
	return slices.ContainsFunc(names, func(name Source) bool { return sourceNamed(name).errIn(e) != "" })
}

func (s source) errIn(e Evidence) string {
	if s.err != nil {
		return s.err(e)
	}
	return e.Cluster.Errs[string(s.name)]
}

// Gap describes the sources that could not be read for one cause.
type Gap struct {
	Sources []Source
	// Hides is what could not be checked, such as "the applications". Text says why.
	Hides, Text string
}

// Gaps returns what the evidence lacks. It has one gap for all lists with the same error.
func (e Evidence) Gaps() (gaps []Gap) {
	lists := map[string][]Source{}
	var others []Gap
	for _, s := range sources {
		switch err := s.errIn(e); {
		case err == "":
		case s.lead == "":
			lists[RequestCause(err)] = append(lists[RequestCause(err)], s.name)
		default:
			others = append(others, Gap{Sources: []Source{s.name}, Hides: s.hides, Text: s.lead + ": " + RequestCause(err)})
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(lists)) {
		var names []string
		for _, name := range slices.Sorted(slices.Values(lists[cause])) {
			names = append(names, string(name))
		}
		gaps = append(gaps, Gap{Sources: lists[cause], Hides: AllApplications, Text: "cannot list " + issue.FirstNames(names) + ": " + cause})
	}
	return append(gaps, others...)
}

// WhyLacks returns the text of the first gap with one of some sources, or "".
func (e Evidence) WhyLacks(names ...Source) string {
	for _, gap := range e.Gaps() {
		if slices.ContainsFunc(gap.Sources, func(s Source) bool { return slices.Contains(names, s) }) {
			return gap.Text
		}
	}
	return ""
}

var (
	requestURL = regexp.MustCompile(`^Get "[^"]*": `)
	lateAnswer = regexp.MustCompile(`(?i)deadline|timeout|timed out|time allotted|context canceled`)
)

// RequestCause returns the error of a request without what differs between requests.
func RequestCause(err string) string {
	err = requestURL.ReplaceAllString(err, "")
	if lateAnswer.MatchString(err) {
		return "no answer came in time"
	}
	return err
}
