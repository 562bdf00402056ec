package peers

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// quietRounds is how many rounds a peer may send no probe, in addition to two of its cycles.
	quietRounds = 4
	// frozenAfter is the number of nudges in a row to which no program of a frozen peer has reacted.
	frozenAfter = 4
	// quickNudge and slowNudge are the rounds between nudges: while the result is open, and afterwards.
	quickNudge, slowNudge = 4, 16
	// forgetVoice is the number of rounds after which a quiet peer with running pods is left to Kubernetes.
	// It may have been rolled back, or have failover.disable.
	forgetVoice = int(time.Minute / interval)
)

// voice is what the probes that a peer sends tell about its processes.
type voice struct {
	known  bool // whether it sends any
	heard  int  // the round of the last one
	rumor  rumor
	mute   int  // nudges in a row without a reaction
	reacts bool // whether the last one had a reaction
	nudges int
	due    int // the earliest round of the next one
}

func (v *voice) frozen() bool { return v.mute >= frozenAfter }

// quiet reports whether the probes of the peer are overdue. It probes each node once in a cycle.
func (v *voice) quiet(round, cycle int) bool { return v.known && round-v.heard > 2*cycle+quietRounds }

func (v *voice) hear(round int, r rumor) { *v = voice{known: true, heard: round, rumor: r} }

// nudged records the result of a nudge.
func (v *voice) nudged(round int, reacted bool) {
	v.reacts = reacted
	v.mute++
	if reacted {
		v.mute = 0
		v.known = round-v.heard < forgetVoice
	}
}

// nextNudge returns the pod of a quiet peer that is to show that it runs, or the zero value. Applications
// may log the connection, so they get it only if the node has no pod of kelp.
func (v *voice) nextNudge(round int, pods []Pod) netip.AddrPort {
	if round < v.due || len(pods) == 0 {
		return netip.AddrPort{}
	}
	if own := slices.IndexFunc(pods, func(p Pod) bool { return !p.Own }); own > 0 {
		pods = pods[:own]
	}
	v.due = round + quickNudge
	if v.reacts || v.frozen() {
		v.due = round + slowNudge
	}
	v.nudges++
	return pods[v.nudges%len(pods)].Address
}
