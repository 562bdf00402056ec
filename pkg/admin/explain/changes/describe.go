package changes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// audience decides which values and how many fields a text has.
type audience int

const (
	inDoctor audience = iota
	inAlert           // also in the history; it leaves the cluster, and must be short
)

const (
	mostFieldsInDoctor = 6
	mostFieldsInAlert  = 2
	// mostManaged is the number of fields up to which the fields of a manager tell what it has changed.
	mostManaged = 3
	// maxPhrase and maxManager limit the texts that users have chosen, in bytes.
	maxPhrase  = 300
	maxManager = 60
)

// describe returns a phrase such as "the update of Deployment shop/web at 11:56 by kubectl-set, which changed …".
func (g *graph) describe(c change, to audience) string {
	when := " at " + g.clockTime(c.at, to)
	if c.manager != "" {
		when += " by " + printable.Shorten(c.manager, maxManager)
	}
	switch c.action {
	case updated:
		return "the update of " + c.object.String() + when + ", which " + describeDifferences(c.update.differences, to)
	case undone:
		what := describeDifferences(c.update.differences, to) + ", and was taken back at " + g.clockTime(c.latest, to)
		return "the update of " + c.object.String() + when + ", which " + what
	case restarted:
		return "the restart of " + c.object.String() + when + ", with the same pod template"
	case refilled:
		return describeData(c.data, when)
	case created:
		return "the creation of " + c.object.String() + when
	case stopped:
		return "the change of " + c.object.String() + when + ", which set spec.replicas to 0"
	case unrecorded:
		if latest := g.clockTime(c.latest, to); latest != g.clockTime(c.at, to) {
			when = " between " + g.clockTime(c.at, to) + " and " + latest
		}
		return "the change of " + c.object.String() + when + ", which may only have removed fields"
	}
	text := "the change of " + c.object.String() + when
	if to == inDoctor && len(c.managed) > 0 && len(c.managed) <= mostManaged {
		text += ", which has set " + printable.Shorten(strings.Join(c.managed, ", "), maxPhrase)
	}
	return text
}

func describeDifferences(list []difference, to audience) string {
	most := mostFieldsInDoctor
	if to == inAlert {
		most = mostFieldsInAlert
	}
	var phrases []string
	for _, d := range list[:min(len(list), most)] {
		phrases = append(phrases, printable.Shorten(printable.Redact(d.describe(to)), maxPhrase))
	}
	if len(list) > most {
		phrases = append(phrases, fmt.Sprintf("and changed %d more", len(list)-most))
	}
	return strings.Join(phrases, ", ")
}

// clockTime returns a time in the zone of this machine, with its date unless that is today. The reader of an
// alert may be in another zone.
func (g *graph) clockTime(t time.Time, to audience) string {
	t = t.In(g.Now.Location())
	layout := "15:04"
	if to == inAlert {
		layout += " MST"
	}
	if t.Format(time.DateOnly) != g.Now.Format(time.DateOnly) {
		layout = time.DateOnly + " " + layout
	}
	return t.Format(layout)
}

// withStory returns a finding of the doctor with the changes of a story.
func (g *graph) withStory(f issue.Issue, s story) issue.Issue {
	var texts []string
	for _, c := range s.changes {
		name := c.object.Name
		change := issue.Change{Kind: name.Kind, Namespace: name.Namespace, Name: name.Name, Time: c.at, Manager: c.manager}
		if c.update != nil {
			for _, d := range c.update.differences {
				change.Fields = append(change.Fields, d.path)
			}
		}
		f.Changes = append(f.Changes, change)
		texts = append(texts, g.describe(c, inDoctor))
	}
	f.Relation = s.relation
	f.Since = strings.Join(texts, "; and ")
	if len(s.changes) > 0 {
		f.Since += g.describeLaterUpdate(s.changes[0])
	}
	if s.relation == issue.Because {
		f.Since += fmt.Sprintf("; revision %d still works", s.changes[0].update.from.number)
	}
	return f
}

// describeLaterUpdate returns the end of a sentence about what a workload runs now, if it was updated again after
// a change. The pods that fail now have that template.
func (g *graph) describeLaterUpdate(c change) string {
	if c.action != updated {
		return ""
	}
	current := c.object.revisions[len(c.object.revisions)-1]
	later := newUpdate(c.update.to, current)
	if len(later.differences) == 0 {
		return ""
	}
	return "; it still fails after a later update, which " + describeDifferences(later.differences, inDoctor)
}

// forAlert returns a story as the end of a sentence.
func (g *graph) forAlert(s story) string {
	lead := string(s.relation)
	if s.relation == issue.LastChange {
		lead = "the last change was"
	}
	text := lead + " " + g.describe(s.changes[0], inAlert)
	var others []string
	for _, c := range s.changes[1:] {
		others = append(others, c.object.String())
	}
	if len(others) > 0 {
		slices.Sort(others)
		text += ", together with " + strings.Join(others, " and ")
	}
	return printable.Line(text)
}
