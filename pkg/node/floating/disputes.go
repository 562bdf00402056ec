package floating

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// beatInterval is how often a machine changes its report during a dispute.
	beatInterval = time.Second
	// beatValidity is how long a change of a report shows that its machine runs.
	beatValidity = 4 * time.Second
)

// disputes settles through the API which of two holders keeps an address, if no packet tells them of each
// other. The report of a failed holder also lists the address, so only one that keeps changing counts:
// both machines count up Beat until they hear each other, or one stops.
type disputes struct {
	seen   map[reporter]sighting
	beat   int
	beaten time.Time
}

// reporter identifies a report.
type reporter struct {
	node   string
	forAPI bool
}

// sighting is the last version of a report.
type sighting struct {
	report  Report
	changed time.Time
	beating bool // its beat has changed twice in a short time
}

// reported is a claim that has come through the API.
type reported struct {
	ip     netip.Addr
	holder Candidate
}

// observe returns the claims of stronger holders that are new, and whether a dispute is open.
func (d *disputes) observe(now time.Time, node string, targets []target, own []Status, read func(reporter) Report) (claims []reported, open bool) {
	before := d.seen
	d.seen = map[reporter]sighting{}
	for _, t := range targets {
		involved := slices.ContainsFunc(own, func(s Status) bool { return s.Address == t.IP && (s.Node == node || s.Reported) })
		for _, c := range t.Candidates {
			if c.Node == node {
				continue
			}
			key := reporter{node: c.Node, forAPI: t.forAPI()}
			s := before[key].next(now, read(key))
			d.seen[key] = s
			holds := slices.Contains(s.report.Held, t.IP)
			disputed := holds || slices.Contains(s.report.Yielded, t.IP)
			if !involved || !disputed || now.Sub(s.changed) > beatValidity {
				continue
			}
			open = true
			if holds && s.beating && s.changed.Equal(now) && outranks(t.IP, c.Node, node) {
				claims = append(claims, reported{ip: t.IP, holder: c})
			}
		}
	}
	if open && now.Sub(d.beaten) >= beatInterval {
		d.beat++
		d.beaten = now
	}
	return claims, open
}

func (s sighting) next(now time.Time, r Report) sighting {
	if r.Beat == s.report.Beat && slices.Equal(r.Held, s.report.Held) && slices.Equal(r.Yielded, s.report.Yielded) {
		return s
	}
	return sighting{report: r, changed: now, beating: r.Beat != s.report.Beat && now.Sub(s.changed) <= beatValidity}
}
