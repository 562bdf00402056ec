package display

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/internal/wording"
)

// Statement is a sentence about a thing, or about the cluster.
type Statement struct {
	Kind     period.Kind     `json:"kind,omitempty"`
	Name     string          `json:"name,omitempty"`
	Severity period.Severity `json:"severity"`
	Text     string          `json:"text"`
	// Label is the part of the text that names the thing. The page makes it a link.
	Label  string `json:"label,omitempty"`
	Remedy string `json:"remedy,omitempty"`
}

// Entry is a line of the timeline: an incident, or an event that belongs to no incident.
type Entry struct {
	Statement
	Time time.Time        `json:"time"`
	Type period.EventType `json:"type"`
	// End is zero unless the entry is an incident with a recorded end. Ongoing is set if it still lasts.
	End     time.Time `json:"end,omitzero"`
	Ongoing bool      `json:"ongoing,omitempty"`
}

// The types that only entries have.
const (
	Incident period.EventType = "incident"
	// stateChange is a recorded verdict that belongs to no incident.
	stateChange period.EventType = "state"
)

// narrator writes the sentences about the things of a view.
type narrator struct {
	period.View
	sites map[string]period.Site // by name
}

func narratorOf(v period.View) narrator {
	n := narrator{View: v, sites: map[string]period.Site{}}
	for _, site := range v.Sites {
		n.sites[site.Name] = site
	}
	return n
}

// objectOf returns the name of a thing in a sentence, such as Deployment shop/web or node server-1.
func objectOf(kind period.Kind, name string) string {
	if kind == period.KindNode || kind == period.KindClaim {
		return string(kind) + " " + name
	}
	return wording.Object(name)
}

// labelOf is objectOf, but calls a site by its host name.
func (n narrator) labelOf(kind period.Kind, name string) string {
	if host := mainHost(n.sites[name]); kind == period.KindSite && host != "" {
		return host
	}
	return objectOf(kind, name)
}

// describe returns a statement that names a thing once, and says why it has a state. The state may be empty.
func (n narrator) describe(kind period.Kind, name string, state period.State, cause string) Statement {
	s := Statement{Kind: kind, Name: name, Label: n.labelOf(kind, name), Text: cause}
	if rest, isFirst := strings.CutPrefix(cause, objectOf(kind, name)+" "); isFirst {
		s.Text = s.Label + " " + rest
	}
	what, _, _ := strings.Cut(s.Text, ": ")
	for _, host := range n.sites[name].Hosts {
		if wording.Mentions(what, host) {
			s.Label = host
		}
	}
	switch {
	case name == "", wording.Mentions(what, s.Label):
	case kind != period.KindSite && wording.Mentions(what, name):
		s.Label = name
	case kind != "" && state != "" && state != period.Unknown:
		s.Text = strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", s.Label, state, cause), ": ")
	default:
		s.Text = strings.TrimSuffix(s.Label+": "+cause, ": ")
	}
	return s
}

// attention returns what needs attention. It omits a workload that the outage of a site names as its cause.
func (n narrator) attention() (list []Statement) {
	if n.Now == nil {
		return nil
	}
	for _, c := range n.Now.Attention {
		isTold := slices.ContainsFunc(n.Now.Attention, func(effect period.Concern) bool {
			return effect.Severity == period.Error && effect.CausedBy != "" && effect.CausedBy == c.Name
		})
		if isTold {
			continue
		}
		s := n.describe(c.Kind, c.Name, "", c.Text)
		s.Severity = c.Severity
		s.Remedy = c.Remedy
		list = append(list, s)
	}
	return list
}

// timeline returns the incidents and the other events, the oldest first.
func (n narrator) timeline() []Entry {
	incidents, others := timeline.Tell(n.View)
	list := n.events(others)
	for _, in := range incidents {
		e := Entry{Statement: n.describe(in.Kind, in.Name, in.State, in.Summary), Time: in.Start, Type: Incident, End: in.End}
		e.Severity = in.Severity
		e.Ongoing = in.End.IsZero() && n.needsAttention(in.Kind, in.Name)
		e.Text = strings.Join(append([]string{e.Text}, in.Details...), "; ")
		if in.Returns > 0 {
			e.Text += fmt.Sprintf(" (%d times)", in.Returns+1)
		}
		list = append(list, e)
	}
	slices.SortStableFunc(list, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	return list
}

// needsAttention reports whether the period lasts until the present, and a thing needs attention now.
func (n narrator) needsAttention(kind period.Kind, name string) bool {
	if n.Now == nil || n.To.Before(n.Now.Time) {
		return false
	}
	return slices.ContainsFunc(n.Now.Attention, func(c period.Concern) bool { return c.Kind == kind && c.Name == name })
}

// events returns an entry for each event.
func (n narrator) events(events []period.Event) (list []Entry) {
	for _, e := range events {
		s := Statement{Kind: e.Kind, Name: e.Name, Severity: e.Severity, Label: n.labelOf(e.Kind, e.Name), Text: e.Text}
		if e.Kind == period.KindSite && wording.Mentions(e.Text, s.Label) {
			s.Label = objectOf(e.Kind, e.Name)
		}
		if e.Name != "" {
			s.Text = s.Label + ": " + e.Text
		}
		list = append(list, Entry{Statement: s, Time: e.Time, Type: typeOf(e)})
	}
	return list
}

func typeOf(e period.Event) period.EventType {
	if e.Type == period.EventVerdict || e.Type == period.EventCrash {
		return stateChange
	}
	return e.Type
}

// mainHost returns the host name by which a site goes, or "". It prefers a name without a wildcard.
func mainHost(site period.Site) (host string) {
	for _, name := range site.Hosts {
		if name != "" && !strings.Contains(name, "*") {
			return name
		}
		if name != "*" {
			host = cmp.Or(host, name)
		}
	}
	return host
}

// siteTitles returns the title of each site by its name: its host name, or else its namespace and name.
// Sites with the same host name have both.
func siteTitles(sites []period.Site) map[string]string {
	users := map[string]int{}
	for _, site := range sites {
		users[mainHost(site)]++
	}
	titles := map[string]string{}
	for _, site := range sites {
		object := subjectOf(period.KindSite, site.Thing).Title
		switch host := mainHost(site); {
		case host == "":
			titles[site.Name] = object
		case users[host] > 1:
			titles[site.Name] = host + " (" + object + ")"
		default:
			titles[site.Name] = host
		}
	}
	return titles
}
