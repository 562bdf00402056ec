package timeline

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
)

const (
	// The mark of a host name is served, or else the time at which that has ended.
	served = "served"
	// hostAspect precedes the name in the aspect of a fact.
	hostAspect = "host="
	// maxFormerHosts limits the marks of names that are no longer served.
	maxFormerHosts = 200
)

// Host returns the fact that a site has a host name. Its end and its return are events. Its mark lets a
// view find the site while no leader knows the present, and after the site was deleted.
func Host(site, name string) Fact {
	e := period.Event{Type: period.EventRollout, Kind: period.KindSite, Name: site, Text: "serves " + cmp.Or(name, "*") + " again"}
	return Fact{Event: e, Aspect: hostAspect + name, Value: served}
}

// In reports whether some marks know a fact.
func (f Fact) In(marks record.Marks) bool { return marks[f.key()] != "" }

// HostsIn returns the host names that each site has or once had, by the name of the site.
func HostsIn(marks record.Marks) map[string][]string {
	hosts := map[string][]string{}
	for _, key := range slices.Sorted(maps.Keys(marks)) {
		if site, name, isHost := hostOf(key); isHost {
			hosts[site] = append(hosts[site], name)
		}
	}
	return hosts
}

// hostOf returns the arguments of Host from the key of its fact.
func hostOf(key string) (site, name string, isHost bool) {
	rest, isHost := strings.CutPrefix(key, string(period.EventRollout)+" "+hostAspect)
	name, site, _ = strings.Cut(rest, " "+string(period.KindSite)+" ")
	return site, name, isHost
}

// retireHosts takes the keys of all host names that are not served, and returns events for those that
// have just ended. It forgets the oldest.
func (t *Timeline) retireHosts(keys []string, now time.Time) (events []period.Event) {
	for _, key := range keys {
		if t.marks[key] != served {
			continue
		}
		site, name, _ := hostOf(key)
		e := Host(site, name).Event
		e.Severity = period.Warning
		e.Text = "no longer serves " + cmp.Or(name, "*")
		events = append(events, finish(e, now))
		t.marks[key] = now.UTC().Format(time.RFC3339)
	}
	slices.SortFunc(keys, func(a, b string) int { return cmp.Compare(t.marks[b], t.marks[a]) })
	for _, key := range keys[min(len(keys), maxFormerHosts):] {
		delete(t.marks, key)
	}
	return events
}
