package sample

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

const maxConcerns = 100

func thingOf(v issue.Verdict) record.Key {
	k := record.KeyOf(v.Category, v.Object())
	return keyOf(k.Kind, k.Name)
}

func (p *pass) addVerdicts(list issue.Verdicts) {
	for _, v := range list {
		k := thingOf(v)
		t := period.Thing{Name: k.Name, State: period.State(v.State)}
		if v.State != issue.Ready && v.State != issue.Starting {
			t.Cause = timeline.Text(causeOf(v))
		}
		if v.Category == issue.Site && v.State == issue.Ready && p.Slow[k.Name] != "" {
			t.State = period.Slow
			t.Cause = p.Slow[k.Name]
		}
		if k.Kind != "" && v.Category != issue.Backup {
			p.things[k] = t
			p.cells.Of(k).Judge(p.recordedState(k, t.State))
		}
		isOutOfSight := v.Category == issue.Service && v.State == issue.Unchecked // as in a sandbox
		if t.Cause != "" && !v.Redundant && !isOutOfSight {
			c := period.Concern{Kind: k.Kind, Name: k.Name, Severity: severityOf(t.State), Text: t.Cause, Remedy: "kelp doctor"}
			for _, f := range v.Issues {
				c.CausedBy = cmp.Or(c.CausedBy, f.CausedBy.ID())
			}
			if t.State == period.Slow { // the doctor knows only the present
				c.Remedy = ""
			}
			p.Present.Now.Attention = append(p.Present.Now.Attention, c)
		}
		if v.Kind != issue.KindApplications && v.Kind != nodes.KindUpgrade { // other facts say more
			p.addIssues(v, t)
		}
	}
	concerns := p.Present.Now.Attention
	slices.SortStableFunc(concerns, func(a, b period.Concern) int { return cmp.Compare(a.Severity, b.Severity) })
	p.Present.Now.Attention = concerns[:min(len(concerns), maxConcerns)]
}

// causeOf returns why an object is not ready.
func causeOf(v issue.Verdict) string {
	var causes []string
	for _, f := range v.Issues {
		if f.State != issue.Degraded || v.Category != issue.Site || v.State != issue.Failing {
			causes = append(causes, sentenceOf(f))
		}
	}
	if len(causes) == 0 && v.State == issue.Unchecked {
		return "could not check " + cmp.Or(v.Summary, "it")
	}
	return cmp.Or(strings.Join(causes, "\n"), v.Summary)
}

// sentenceOf returns the summary of an issue. What a machine has reported gets the words of its alert.
func sentenceOf(f issue.Issue) string {
	switch {
	case f.Reporter == "" || f.Code == "":
		return f.Summary
	case f.Category == issue.Machine:
		return wording.Problem(f.Problem(), f.About.Name)
	}
	return wording.Problem(f.Problem(), "")
}

func severityOf(s period.State) period.Severity {
	switch s {
	case period.Ready:
		return period.Info
	case period.Failing:
		return period.Error
	}
	return period.Warning
}

// addIssues adds those of a verdict that count as incidents. A first start is none, and neither is what was not checked.
func (p *pass) addIssues(v issue.Verdict, t period.Thing) {
	k := thingOf(v)
	state := p.recordedState(k, t.State)
	m, _ := p.Machines.Named(v.Name)
	patience := observe.SettleTime
	if len(m.Report.Pending) > 0 { // components take minutes to start on a busy machine
		patience *= 5
	}
	if v.Category == issue.Machine && m.Report.Uptime > 0 && m.Report.Uptime < patience {
		state = period.Starting
	}
	if v.Category != issue.Backup {
		p.States[k] = state
	}
	if state == period.Slow {
		slow := issue.Issue{Object: v.ID() + " slow", Judgement: issue.Judgement{Summary: t.Cause}}
		v.Issues = []issue.Issue{slow.On(v.Category, v.Object()).Makes(issue.State(period.Slow), "")}
	}
	for _, f := range v.Issues {
		wasChecked := f.State != issue.Unchecked || v.Kind == judge.KindAPI
		if state != period.Starting && wasChecked {
			f.Object = cmp.Or(f.Object, v.ID())
			p.Issues = append(p.Issues, f)
		}
	}
}
