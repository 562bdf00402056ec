package preflight

import (
	"context"
	"errors"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Level is the severity of a finding.
type Level string

// The levels of findings.
const (
	Good    Level = "good"
	Warning Level = "warning" // kelp works, but not optimally
	Error   Level = "error"   // kelp cannot run
)

// Finding is the result of a check.
type Finding struct {
	Level   Level       `json:"level"`
	Check   string      `json:"check"` // name of the check, such as "port 6443"
	Text    string      `json:"text"`
	Fix     string      `json:"fix,omitempty"`     // what to do
	Command string      `json:"command,omitempty"` // that does it, in a shell of root
	Code    health.Code `json:"-"`                 // of the problem, if it has one of its own
	node    bool        // it affects only the components of the node part
}

// Line returns the text and what to do.
func (f Finding) Line() string {
	if f.Fix == "" {
		return f.Text
	}
	return f.Text + ": " + f.Fix
}

func good(check, text string) Finding { return Finding{Level: Good, Check: check, Text: text} }

func warning(check, text, fix string) Finding {
	return Finding{Level: Warning, Check: check, Text: text, Fix: fix}
}

func failure(check, text, fix string) Finding {
	return Finding{Level: Error, Check: check, Text: text, Fix: fix}
}

func (f Finding) withCode(code health.Code) Finding {
	f.Code = code
	return f
}

// Report contains the findings in the order of the checks.
type Report struct {
	Findings []Finding `json:"findings"`
	// Holder is the process ID of the kelp that uses the data directory, 0 if none does, -1 if it
	// is unknown.
	Holder int `json:"holder,omitempty"`
}

// Err returns the findings of level Error as one error, or nil.
func (r Report) Err() error {
	var errs []error
	for _, f := range r.Findings {
		if f.Level == Error {
			errs = append(errs, health.Problem{Code: f.Code, Cause: f.Line()})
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
		return slices.ContainsFunc(other.Findings, func(o Finding) bool { return o.Level == Error && o.Check == f.Check })
	})
	return r.Err()
}

// tolerateNode turns errors that affect only the node part into warnings.
func (r Report) tolerateNode() Report {
	r.Findings = slices.Clone(r.Findings)
	for i, f := range r.Findings {
		if f.node && f.Level == Error {
			r.Findings[i].Level = Warning
		}
	}
	return r
}

// Log logs the warnings.
func (r Report) Log(ctx context.Context) {
	for _, f := range r.Findings {
		if f.Level == Warning {
			log.G(ctx).WithField("name", f.Check).WithField("reason", f.Line()).Warn("preflight check found a problem")
		}
	}
}
