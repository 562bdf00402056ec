package preflight

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Finding is the result of a check. Its subject is the name of the check, such as "port 6443".
type Finding = issue.Issue

// The levels that checks use.
const (
	Good    = issue.Good
	Warning = issue.Warning // kelp works, but not optimally
	Error   = issue.Problem // kelp cannot run
)

func good(check, text string) Finding { return Finding{Level: Good, Subject: check, Text: text} }

func warning(check, text, fix string) Finding {
	f := issue.NewWarning(check, text, "")
	if fix != "" {
		f.Next = []string{fix}
	}
	return f
}

func failure(check, text, fix string) Finding {
	f := warning(check, text, fix)
	f.Level = Error
	return f
}

// fixOf returns what to do about a finding.
func fixOf(f Finding) string { return strings.Join(f.Next, "; ") }

// lineOf returns the text and what to do.
func lineOf(f Finding) string { return strings.TrimSuffix(f.Text+": "+fixOf(f), ": ") }

// Report contains the findings in the order of the checks.
type Report struct {
	Findings []Finding
	// Holder is the process ID of the kelp that uses the data directory, 0 if none does, -1 if it
	// is unknown.
	Holder int
}

// Err returns the findings of level Error as one error, or nil.
func (r Report) Err() error {
	var errs []error
	for _, f := range r.Findings {
		if f.Level == Error {
			errs = append(errs, health.Problem{Code: f.Code, Cause: lineOf(f)})
		}
	}
	return errors.Join(errs...)
}

// refusal is like Err, with Command as its hint if that fixes all errors.
func (r Report) refusal() error {
	partial := slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Level == Error && f.Command == "" })
	if command := r.Command(); command != "" && !partial {
		return hint.Wrap(r.Err(), command)
	}
	return r.Err()
}

// newErrors returns the errors of checks that another report does not have, as one error or nil.
func (r Report) newErrors(other Report) error {
	r.Findings = slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool {
		return slices.ContainsFunc(other.Findings, func(o Finding) bool { return o.Level == Error && o.Subject == f.Subject })
	})
	return r.Err()
}

// tolerateNode turns errors that affect only the node part into warnings.
func (r Report) tolerateNode() Report {
	return r.tolerate(func(f Finding) bool { return f.OnlyNode })
}

func (r Report) tolerate(matches func(Finding) bool) Report {
	r.Findings = slices.Clone(r.Findings)
	for i, f := range r.Findings {
		if matches(f) && f.Level == Error {
			r.Findings[i].Level = Warning
		}
	}
	return r
}

// Log logs the warnings.
func (r Report) Log(ctx context.Context) {
	for _, f := range r.Findings {
		if f.Level == Warning {
			log.G(ctx).WithField("name", f.Subject).WithField("reason", lineOf(f)).Warn("preflight check found a problem")
		}
	}
}
