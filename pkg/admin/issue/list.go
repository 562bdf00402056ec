package issue

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// Verdicts has the verdicts about everything in a cluster, the most general first. It is the same on each
// server that gets the same answers.
type Verdicts []Verdict

// Of returns the verdicts of a category.
func (l Verdicts) Of(category Category) Verdicts {
	return slices.DeleteFunc(slices.Clone(l), func(v Verdict) bool { return v.Category != category })
}

// Conclusion returns the last line of the status. It says that all is well only if all was checked.
func (l Verdicts) Conclusion() string {
	if len(l) == 0 {
		return "could not check the cluster; run kelp doctor"
	}
	if concerns := l.Concerns(); concerns != "" {
		return concerns + "; run kelp doctor"
	}
	starting := slices.DeleteFunc(slices.Clone(l), func(v Verdict) bool {
		isApplication := v.Category == Workload && !v.IsSystem()
		isAwaited := v.Category == Machine || isApplication
		return !isAwaited || v.State == Ready
	})
	if len(starting) > 0 {
		return "no problems found; " + starting.phrases(func(Verdict) string { return "" }) + " not ready yet"
	}
	return "all is well"
}

// Concerns names what needs attention and what could not be checked, or returns "".
func (l Verdicts) Concerns() string {
	var faulty, unchecked Verdicts
	for _, v := range l {
		switch {
		case v.State == Unchecked && v.Category == Service: // the sockets of some pods can never be seen
		case v.State == Unchecked:
			unchecked = append(unchecked, v)
		case v.State != Ready && v.State != Starting && v.Summary != "":
			faulty = append(faulty, v)
		}
	}
	var parts []string
	if len(faulty) > 0 {
		parts = append(parts, "needs attention: "+faulty.phrases(func(v Verdict) string { return " " + v.Summary }))
	}
	if len(unchecked) > 0 {
		parts = append(parts, "could not check "+unchecked.phrases(func(Verdict) string { return "" }))
	}
	return strings.Join(parts, "; ")
}

// phrases counts the verdicts with the same noun and suffix. One without a noun gives its summary.
func (l Verdicts) phrases(suffix func(Verdict) string) string {
	type phrase struct{ noun, rest string }
	var order []phrase
	counts := map[phrase]int{}
	for _, v := range l {
		p := phrase{noun: v.noun(), rest: suffix(v)}
		if p.noun == "" {
			p.rest = v.Summary
		}
		if counts[p] == 0 {
			order = append(order, p)
		}
		counts[p]++
	}
	var texts []string
	for _, p := range order {
		if p.noun == "" {
			texts = append(texts, p.rest)
		} else {
			texts = append(texts, Count(counts[p], p.noun)+p.rest)
		}
	}
	return strings.Join(texts, ", ")
}

// noun returns the word with which such objects are counted, or "" for those that exist only once.
func (v Verdict) noun() string {
	switch {
	case v.Category == Site, v.Category == Service, v.Category == Workload:
		return string(v.Category)
	case v.Category == Claim, v.Category == Backup && v.Namespace != "":
		return "volume"
	case v.Category == Machine:
		return "node"
	case v.Category == Address:
		return "floating IP"
	}
	return ""
}

// Count returns a number with a noun in the singular or the plural.
func Count(n int, noun string) string { return english.Plural(n, noun, "") }

// Alerts returns one issue for each alert. The webhook, the heartbeat and the metrics depend on them.
func (l Verdicts) Alerts() []Issue {
	var raised []Issue
	for _, v := range l {
		for _, f := range v.Issues {
			if f.Alert != "" && !v.Silenced {
				raised = append(raised, f)
			}
		}
	}
	return Merge(raised)
}
