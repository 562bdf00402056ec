package alerts

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
)

// info is the severity of a message that is about no problem, such as the weekly report.
const info health.Severity = "info"

// lines returns an alert as text: what is wrong and why, what to do, and its tag. The end of an alert
// repeats the cause, because the receiver may have missed the start.
func (a alert) lines() string {
	if !a.firing() {
		lasted := a.Ended.Sub(a.Started).Round(time.Second)
		return fmt.Sprintf("RESOLVED after %s, was: %s\n[%s]\n", lasted, a.sentence(), a.tag())
	}
	return fmt.Sprintf("%s: %s\n→ %s\n[%s]\n", a.state(), a.sentence(), a.advice(), a.tag())
}

// sentence says what is wrong, and why.
func (a alert) sentence() string {
	p := health.Problem{Code: a.Code, Object: a.Object, Component: a.Component, Cause: a.Cause}
	switch {
	case a.Severity == info, a.Code == testCode:
		return a.Cause
	case a.Code == issue.SiteDown, a.Code == issue.SiteCertificate, a.Code == issue.ClusterProblem:
		// The cause names a host name or another object, which users know better.
		return a.Cause
	}
	return wording.Problem(p, a.Node)
}

// title is the first line of the sentence, without the reason if the rest says what is wrong.
func (a alert) title() string {
	line, _, _ := strings.Cut(a.sentence(), "\n")
	if strings.HasPrefix(line, wording.Object(a.Object)+":") || strings.HasPrefix(line, wording.Object(a.Object)+" on ") {
		return line
	}
	what, _, _ := strings.Cut(line, ": ")
	return what
}

// advice says what to do. The doctor of a machine knows more about each problem of that machine.
func (a alert) advice() string {
	if a.Node != "" {
		return cmp.Or(a.Remedy, "on "+a.Node+": kelp doctor")
	}
	return cmp.Or(a.Remedy, "kelp doctor")
}

// tag identifies an alert and its state for filters and scripts. Its words and their order never change.
func (a alert) tag() string {
	return strings.TrimSuffix(fmt.Sprintf("%s %s on %s", a.kind(), a.Object, a.Node), " on ")
}

func (a alert) kind() string { return a.state() + " " + string(a.Code) }

func (a alert) state() string {
	if a.firing() {
		return strings.ToUpper(string(a.Severity))
	}
	return "RESOLVED"
}
