package cluster

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// maxStartTime keeps one tenant's probe from delaying the way back of all for longer.
	maxStartTime = time.Hour
	// rolloutTime is what kelp's own components get for each node.
	rolloutTime = time.Minute
	// maxFaults and maxOutages limit the size of the status.
	maxFaults, maxOutages = 200, 200
)

// The IDs of the faults that belong to no application.
const (
	faultOfEvidence = "evidence"
	faultOfRollout  = "rollout"
	faultOfProbe    = "probe"
)

// trouble is what a look has found wrong.
type trouble struct {
	message string // about the first exposure, or else the first fault; empty if there is no fault
	faults  []apis.GateFault
	// down contains the IDs of the sites and Services whose requests have failed.
	down []string
	// startTime is the longest time that one of the failing workloads may take to start.
	startTime time.Duration
}

// findTrouble compares the look with the record, and adds what the stage still waits for.
func (v View) findTrouble(g *apis.Gate, at stage) trouble {
	if v.Look.Missing != "" { // what failed before may still fail
		faults := slices.Clone(g.Check.Faults)
		if indexOfFault(faults, faultOfEvidence) < 0 {
			faults = append(faults, apis.GateFault{ID: faultOfEvidence})
		}
		return trouble{message: "could not check the applications: " + v.Look.Missing, faults: faults}
	}
	found := v.Look.compare(g.Applications, g.Check.Faults)
	if v.Look.IsTrial && found.message != "" {
		found.message += "; the new gateway got only the gate's requests, and has replaced no pod"
		found.down = slices.DeleteFunc(found.down, func(id string) bool {
			return !slices.ContainsFunc(v.Look.Applications, func(s Seen) bool { return s.ID == id && s.FailsForVisitors })
		})
	}
	if v.Look.Rollout == "" {
		return found
	}
	// A rollout gets no time at the cost of a site that it is breaking.
	isAwaited := at.awaitsRollout || v.Look.IsTrial
	isOnlyFault := isAwaited && found.message == ""
	if isOnlyFault || at.afterTakeBack {
		found.startTime = max(found.startTime, time.Duration(len(v.Nodes))*rolloutTime)
	}
	if isOnlyFault {
		found.message = v.Look.Rollout
		found.faults = []apis.GateFault{{ID: faultOfRollout}}
	}
	return found
}

func indexOfFault(faults []apis.GateFault, id string) int {
	return slices.IndexFunc(faults, func(f apis.GateFault) bool { return f.ID == id })
}

// judgeTrouble waits until the deadline. If that passes before the oldest current fault has had its full time,
// it extends the check, but only once.
func (v View) judgeTrouble(g *apis.Gate, found trouble) outcome {
	c := g.Check
	g.Message = printable.Shorten(printable.Line(found.message), maxProblem)
	v.recordOutages(g, found.down)
	began := v.recordFaults(c, found.faults)
	c.WellSince = nil
	isExposed := slices.ContainsFunc(found.faults, func(f apis.GateFault) bool { return f.Exposed })
	if isExposed { // a slow workload must not keep a site open
		found.startTime = 0
	}
	v.moveDeadline(c, found.startTime)
	mayExtend := c.ExtendedFrom == nil && v.Now.Sub(c.Since.Time) < maxStartTime
	if mayExtend && v.Now.After(c.Deadline.Time) {
		c.ExtendedFrom = &began
		v.moveDeadline(c, found.startTime)
	}
	if !v.Now.After(c.Deadline.Time) {
		return looking
	}
	switch {
	case v.Status.TakeBack == nil:
		g.Exposed = isExposed
	case isExposed: // the site is open with the old version, too
		g.Exposed = false
	}
	return failing
}

// moveDeadline moves the deadline while a workload may still be starting, so that the applications that depend
// on the workload get their own time afterwards.
func (v View) moveDeadline(c *apis.GateCheck, startTime time.Duration) {
	from := c.Since.Time
	if c.ExtendedFrom != nil {
		from = c.ExtendedFrom.Time
	}
	later := from.Add(min(v.Now.Sub(from), startTime) + v.recoveryTime())
	if later.After(c.Deadline.Time) {
		c.Deadline = metav1.NewTime(later)
	}
}

// recordFaults replaces the faults of a check, and returns when the oldest of them began.
func (v View) recordFaults(c *apis.GateCheck, faults []apis.GateFault) (oldest metav1.Time) {
	oldest = metav1.NewTime(v.Now)
	faults = faults[:min(len(faults), maxFaults)]
	for i := range faults {
		faults[i].Since = metav1.NewTime(v.Now)
		if earlier := indexOfFault(c.Faults, faults[i].ID); earlier >= 0 {
			faults[i].Since = c.Faults[earlier].Since
		}
		if faults[i].Since.Before(&oldest) {
			oldest = faults[i].Since
		}
	}
	c.Faults = faults
	return oldest
}

// recordOutages keeps the failed requests for the history. An outage continues while its fault lasts.
func (v View) recordOutages(g *apis.Gate, down []string) {
	now := metav1.NewTime(v.Now)
	outages := slices.Clone(g.Outages)
	for _, id := range down[:min(len(down), maxOutages)] {
		fault := indexOfFault(g.Check.Faults, id)
		open := slices.IndexFunc(outages, func(o apis.Outage) bool {
			return o.ID == id && fault >= 0 && !o.Until.Before(&g.Check.Faults[fault].Since)
		})
		if open >= 0 {
			outages[open].Until = now
		} else {
			outages = append(outages, apis.Outage{ID: id, From: now, Until: now})
		}
	}
	g.Outages = outages[max(len(outages)-maxOutages, 0):]
}
