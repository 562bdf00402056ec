package sample

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

const maxConcerns = 100

func thingOf(v issue.Verdict) record.Key {
	switch {
	case v.Category == issue.Site:
		return keyOf(period.KindSite, v.ID())
	case v.Category == issue.Service:
		return keyOf(period.KindService, v.ID())
	case v.Category == issue.Workload:
		return keyOf(period.KindWorkload, v.ID())
	case v.Category == issue.Machine:
		return keyOf(period.KindNode, v.Name)
	case v.Kind == "PersistentVolumeClaim":
		return keyOf(period.KindClaim, v.Namespace+"/"+v.Name)
	}
	return keyOf("", v.Name)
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
			if t.State == period.Slow { // the doctor knows only the present
				c.Remedy = ""
			}
			p.Present.Now.Attention = append(p.Present.Now.Attention, c)
		}
		if v.Kind != issue.KindApplications && v.Kind != "Upgrade" { // other facts say more
			p.Facts = append(p.Facts, p.factOf(v, t))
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

// factOf returns a fact that changes with the state of an object, and with the kinds of its problems.
func (p *pass) factOf(v issue.Verdict, t period.Thing) timeline.Fact {
	f := timeline.Fact{Aspect: v.Kind, Notable: t.State != period.Ready}
	f.Event = period.Event{Type: period.EventVerdict, Kind: thingOf(v).Kind, Name: t.Name, Severity: severityOf(t.State)}
	f.Text = timeline.StateText(t.State, t.Cause)
	if v.Category == issue.Backup {
		f.Type = period.EventBackup
		f.Text = cmp.Or(t.Cause, timeline.BackupsWork)
	}
	m, _ := p.Machines.Named(v.Name)
	patience := observe.SettleTime
	if len(m.Report.Pending) > 0 { // components take minutes to start on a busy machine
		patience *= 5
	}
	justStarted := v.Category == issue.Machine && m.Report.Uptime > 0 && m.Report.Uptime < patience
	unchecked := t.State == period.Unknown && v.Kind != "API"
	if p.recordedState(thingOf(v), t.State) == period.Starting || unchecked || justStarted {
		return f
	}
	codes := []string{string(t.State)}
	for _, problem := range (issue.Verdicts{v}).Alerts() {
		codes = append(codes, string(problem.Code))
	}
	slices.Sort(codes)
	f.Value = strings.Join(slices.Compact(codes), " ")
	if f.Notable {
		f.Gone = timeline.Resolved
	}
	return f
}
