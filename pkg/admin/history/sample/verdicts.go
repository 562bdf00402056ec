package sample

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/sites"
	"github.com/kelp-project/kelp/pkg/health"
)

const maxConcerns = 100

func thingOf(v verdict.Verdict) record.Key {
	switch {
	case v.Category == verdict.Site:
		return keyOf(period.KindSite, v.ID())
	case v.Category == verdict.Service:
		return keyOf(period.KindService, v.ID())
	case v.Category == verdict.Workload:
		return keyOf(period.KindWorkload, v.ID())
	case v.Category == verdict.Machine:
		return keyOf(period.KindNode, v.Name)
	case v.Kind == "PersistentVolumeClaim":
		return keyOf(period.KindClaim, v.Namespace+"/"+v.Name)
	}
	return keyOf("", v.Name)
}

func (p *pass) addVerdicts(list verdict.List) {
	flaws := p.flawsOfSites(list)
	for _, v := range list {
		k := thingOf(v)
		t := period.Thing{Name: k.Name, State: period.State(v.State)}
		if v.State != verdict.Ready && v.State != verdict.Starting {
			t.Cause = timeline.Text(cmp.Or(flaws[k.Name], causeOf(v)))
		}
		if v.Category == verdict.Site && v.State == verdict.Ready && p.Slow[k.Name] != "" {
			t.State = period.Slow
			t.Cause = p.Slow[k.Name]
		}
		if k.Kind != "" && v.Category != verdict.Backup {
			p.things[k] = t
			p.cells.Of(k).Judge(p.recordedState(k, t.State))
		}
		isOutOfSight := v.Category == verdict.Service && v.State == verdict.Unchecked // as in a sandbox
		if t.Cause != "" && !v.Redundant && !isOutOfSight {
			c := period.Concern{Kind: k.Kind, Name: k.Name, Severity: severityOf(t.State), Text: t.Cause, Remedy: "kelp doctor"}
			if t.State == period.Slow { // the doctor knows only the present
				c.Remedy = ""
			}
			p.Present.Now.Attention = append(p.Present.Now.Attention, c)
		}
		if v.Kind != verdict.KindApplications && v.Kind != "Upgrade" { // other facts say more
			p.Facts = append(p.Facts, p.factOf(v, t))
		}
	}
	concerns := p.Present.Now.Attention
	slices.SortStableFunc(concerns, func(a, b period.Concern) int { return cmp.Compare(a.Severity, b.Severity) })
	p.Present.Now.Attention = concerns[:min(len(concerns), maxConcerns)]
}

// flawsOfSites returns why sites are degraded, which their verdicts do not say.
func (p *pass) flawsOfSites(list verdict.List) map[string]string {
	if !slices.ContainsFunc(list, func(v verdict.Verdict) bool { return v.Category == verdict.Site && v.State == verdict.Degraded }) {
		return nil
	}
	flaws := map[string]string{}
	for _, s := range sites.Judge(p.Evidence) {
		if s.State == verdict.Degraded {
			flaws[s.Verdict().ID()] = strings.Join(s.Problems, "\n")
		}
	}
	return flaws
}

// causeOf returns why an object is not ready. It quotes nothing that a container wrote.
func causeOf(v verdict.Verdict) string {
	var causes []string
	for _, f := range v.Findings {
		ofPod := v.Category == verdict.Workload && f.Code == ""
		mayQuote := v.Kind == verdict.KindApplications || ofPod
		switch {
		case mayQuote, f.Level == finding.Note:
		case f.Reporter != "" && f.Code != "":
			causes = append(causes, describeReport(f, v))
		case f.Text == "", f.Code == health.DiskFilling:
			causes = append(causes, f.Cause)
		default:
			causes = append(causes, f.Line())
		}
	}
	switch {
	case len(causes) > 0:
		return strings.Join(causes, "\n")
	case v.State == verdict.Unchecked:
		return "could not check " + cmp.Or(v.Summary, "it")
	case v.Category == verdict.Workload:
		return "not all of its pods work"
	}
	return v.Summary
}

// describeReport returns the sentence for a problem that a machine has reported.
func describeReport(f finding.Finding, v verdict.Verdict) string {
	node := ""
	if v.Category == verdict.Machine {
		node = v.Name
	}
	return wording.Problem(health.Problem{Code: f.Code, Object: f.Object, Component: f.Component, Cause: f.Cause}, node)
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
func (p *pass) factOf(v verdict.Verdict, t period.Thing) timeline.Fact {
	f := timeline.Fact{Aspect: v.Kind, Notable: t.State != period.Ready}
	f.Event = period.Event{Type: period.EventVerdict, Kind: thingOf(v).Kind, Name: t.Name, Severity: severityOf(t.State)}
	f.Text = timeline.StateText(t.State, t.Cause)
	if v.Category == verdict.Backup {
		f.Type = period.EventBackup
		f.Text = cmp.Or(t.Cause, timeline.BackupsWork)
	}
	m, _ := p.Machines.Named(v.Name)
	patience := evidence.SettleTime
	if len(m.Report.Pending) > 0 { // components take minutes to start on a busy machine
		patience *= 5
	}
	justStarted := v.Category == verdict.Machine && m.Report.Uptime > 0 && m.Report.Uptime < patience
	unchecked := t.State == period.Unknown && v.Kind != "API"
	if p.recordedState(thingOf(v), t.State) == period.Starting || unchecked || justStarted {
		return f
	}
	codes := []string{string(t.State)}
	for _, problem := range finding.Problems(v.Findings) {
		codes = append(codes, string(problem.Code))
	}
	slices.Sort(codes)
	f.Value = strings.Join(slices.Compact(codes), " ")
	if f.Notable {
		f.Gone = timeline.Resolved
	}
	return f
}
