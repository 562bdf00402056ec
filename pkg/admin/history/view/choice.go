package view

import (
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
)

// maxEvents limits the timeline of a view.
const maxEvents = 1000

// choice says which things and events a query selects.
type choice struct {
	period.Query
	// hosts has the host names of each site. A site that is gone has its former names.
	hosts map[string][]string
	// namespaces are those of the things in the view.
	namespaces map[string]bool
}

func newChoice(q period.Query, present period.View, extracts []record.Extract) choice {
	q.Name = strings.ToLower(q.Name)
	c := choice{Query: q, hosts: map[string][]string{}, namespaces: map[string]bool{}}
	for _, e := range extracts {
		for site, names := range timeline.HostsIn(e.Marks) {
			c.hosts[site] = slices.Compact(slices.Sorted(slices.Values(append(c.hosts[site], names...))))
		}
	}
	for _, s := range present.Sites {
		c.hosts[s.Name] = s.Hosts
	}
	return c
}

func (c choice) has(k record.Key) bool {
	if k.Kind == record.KindDisk {
		k = record.Key{Kind: period.KindNode, Name: k.Node()}
	}
	hasKind := c.Kind == "" || c.Kind == k.Kind
	hasName := c.Name == "" || c.serves(k.Name) || strings.HasSuffix("/"+strings.ToLower(k.Name), "/"+c.Name)
	return hasKind && hasName && k.Kind != record.KindShare
}

// serves reports whether the name in the query is a host name of a site, also by a wildcard.
func (c choice) serves(site string) bool {
	_, domain, _ := strings.Cut(c.Name, ".")
	return slices.Contains(c.hosts[site], c.Name) || slices.Contains(c.hosts[site], "*."+domain)
}

func (c choice) hasEvent(e period.Event) bool {
	if e.Time.Before(c.Since.Truncate(time.Second)) || e.Time.After(c.Until) {
		return false
	}
	k := record.Key{Kind: e.Kind, Name: e.Name}
	return k.Namespace() == "" || c.namespaces[k.Namespace()] || c.has(k)
}

// addTimeline merges the timelines. Several leaders can have recorded the same backup or incident.
func addTimeline(v *period.View, extracts []record.Extract, c choice) {
	var all []period.Event
	incidents := incidentsOf(extracts)
	for _, extract := range extracts {
		all = append(all, extract.Events...)
	}
	for _, in := range incidents {
		all = append(all, in.Events()...)
	}
	var list []period.Event
	seen := map[period.Event]bool{}
	for _, e := range all {
		e.Time = e.Time.UTC()
		if !seen[e] && c.hasEvent(e) {
			seen[e] = true
			list = append(list, e)
		}
	}
	slices.SortStableFunc(list, func(a, b period.Event) int { return a.Time.Compare(b.Time) })
	v.Events = record.LimitEvents(list, maxEvents)
	v.OmittedEvents = len(list) - len(v.Events)
	kept := sets.New(v.Events...)
	v.Incidents = slices.DeleteFunc(incidents, func(in period.Incident) bool { return !kept.HasAny(in.Events()...) })
}

// incidentsOf returns each incident once, the oldest first, with the first end that a server has recorded.
func incidentsOf(extracts []record.Extract) (list []period.Incident) {
	index := map[period.Incident]int{}
	for _, extract := range extracts {
		for _, in := range extract.Incidents {
			key := period.Incident{Type: in.Type, Code: in.Code, Node: in.Node, Object: in.Object, Start: in.Start}
			i, isKnown := index[key]
			switch {
			case !isKnown:
				index[key] = len(list)
				list = append(list, in)
			case in.End.IsZero():
			case list[i].End.IsZero(), in.End.Before(list[i].End):
				list[i] = in
			}
		}
	}
	slices.SortStableFunc(list, func(a, b period.Incident) int { return a.Start.Compare(b.Start) })
	return list
}
