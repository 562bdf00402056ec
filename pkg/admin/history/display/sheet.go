package display

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// Sheet is a view that is ready to be drawn. Its times are not formatted, because a browser can be in
// another time zone than the command.
type Sheet struct {
	From        time.Time `json:"from"`
	To          time.Time `json:"to"`
	StepSeconds int       `json:"stepSeconds"`
	Points      int       `json:"points"`
	Server      string    `json:"server"`

	Headline Headline    `json:"headline"`
	Now      *period.Now `json:"now,omitempty"`
	// Attention is what needs attention now, errors first.
	Attention []Statement `json:"attention,omitempty"`
	// Notes say what the view lacks.
	Notes []string      `json:"notes,omitempty"`
	Gaps  []period.Span `json:"gaps,omitempty"`

	Sites     []Subject `json:"sites,omitempty"`
	Services  []Subject `json:"services,omitempty"`
	Nodes     []Subject `json:"nodes,omitempty"`
	Workloads []Subject `json:"workloads,omitempty"`
	Claims    []Subject `json:"claims,omitempty"`
	Backups   []Figure  `json:"backups,omitempty"`
	Updates   []string  `json:"updates,omitempty"`

	// Timeline tells each incident once. Events has an entry for each recorded event instead.
	Timeline []Entry `json:"timeline,omitempty"`
	Events   []Entry `json:"-"`
}

// Headline says whether all is well.
type Headline struct {
	State period.State `json:"state"`
	Title string       `json:"title"`
	Text  string       `json:"text"`
}

// Of returns the sheet of a view.
func Of(v period.View) Sheet {
	n := narratorOf(v)
	attention := n.attention()
	return Sheet{
		From: v.From, To: v.To, StepSeconds: v.StepSeconds, Points: v.Points, Server: v.Server,
		Headline: headline(v, attention), Now: v.Now, Attention: attention, Notes: notes(v), Gaps: v.Gaps,
		Sites: sites(v), Services: services(v), Nodes: nodes(v), Workloads: workloads(v), Claims: claims(v),
		Backups: backups(v), Updates: v.Updates, Timeline: n.timeline(), Events: n.events(v.Events),
	}
}

func headline(v period.View, attention []Statement) Headline {
	switch {
	case v.Now == nil && v.Off:
		return Headline{period.Unknown, "The history is turned off", "kelp status shows the present state"}
	case v.Now == nil:
		return Headline{period.Unknown, "No current record", "kelp records once a minute; kelp status shows the present state"}
	case len(attention) == 0 && v.Now.Well:
		return Headline{period.Ready, "All is well", outages(v) + silence(v)}
	case len(attention) == 0:
		return Headline{period.Unknown, "Some things could not be checked", v.Now.Conclusion}
	}
	h := Headline{period.Degraded, "1 thing needs attention", "For a diagnosis, run kelp doctor."}
	if count := len(attention); count > 1 {
		h.Title = fmt.Sprintf("%d things need attention", count)
	}
	if attention[0].Severity == period.Error {
		h.State = period.Failing
	}
	return h
}

// outages keeps a good present from hiding a bad night.
func outages(v period.View) string {
	down := slices.DeleteFunc(AllServed(v), func(s Served) bool { return s.DownSeconds == 0 })
	if len(down) == 0 {
		return "Nothing needs attention."
	}
	longest := slices.MaxFunc(down, func(a, b Served) int { return cmp.Compare(a.DownSeconds, b.DownSeconds) })
	text := fmt.Sprintf("Nothing needs attention now. In this period, %s was down for %s", longest.Title, Seconds.Format(float64(longest.DownSeconds)))
	if len(down) > 1 {
		text += fmt.Sprintf(", and %d more at times", len(down)-1)
	}
	return text + "."
}

// silence keeps a night in which the only machine was off from looking like a good one. It omits the time
// before the first record, and the short gaps of restarts.
func silence(v period.View) string {
	var total time.Duration
	for _, gap := range v.Gaps {
		if length := gap.To.Sub(gap.From); length >= 5*time.Minute && !gap.From.Before(v.Time(1)) {
			total += length
		}
	}
	if total == 0 {
		return ""
	}
	return fmt.Sprintf(" There are no records of %s, in which sites may have been down.", Seconds.Format(total.Seconds()))
}

func notes(v period.View) (list []string) {
	if v.Off {
		list = append(list, "the setting history.disable turns the record off")
	}
	for _, m := range v.Missing {
		list = append(list, fmt.Sprintf("the records of server %s are missing: %s", m.Server, m.Cause))
	}
	for _, s := range v.Summed {
		list = append(list, fmt.Sprintf("at most %d %ss have records of their own; the smallest are summed up as %s", s.Limit, s.Kind, period.Others))
	}
	if v.OmittedEvents > 0 {
		list = append(list, fmt.Sprintf("the timeline omits %d of its events; choose a shorter period", v.OmittedEvents))
	}
	return list
}

func backups(v period.View) []Figure {
	now := v.Now
	if now == nil {
		return nil
	}
	schedule := "off"
	if now.Backups.Scheduled {
		schedule = "on"
	}
	list := []Figure{{"last snapshot", age(now, now.Backups.LastSnapshot)}, {"schedule", schedule}}
	existing := slices.DeleteFunc(slices.Clone(v.Claims), func(c period.Claim) bool { return c.State == "" })
	saved := slices.DeleteFunc(slices.Clone(existing), func(c period.Claim) bool { return c.LastBackup.IsZero() })
	if len(existing) > 0 {
		list = append(list, Figure{Volumes(v) + " with a backup", fmt.Sprintf("%d of %d", len(saved), len(existing))})
	}
	return list
}

// Volumes returns the words for the claims of a view. It knows no backups of those that are summed up.
func Volumes(v period.View) string {
	if slices.ContainsFunc(v.Summed, func(s period.Summed) bool { return s.Kind == period.KindClaim }) {
		return "largest volumes"
	}
	return "volumes"
}
