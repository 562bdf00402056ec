package standby

import "time"

// ReplaceAfter is how long a standby may be unwell before another server takes its place.
const ReplaceAfter = 10 * time.Minute

// PairsOf returns the pair that protects a volume, and the one that takes its place once it has a
// complete copy. Each is zero if there is none. The records must be sorted, the oldest first.
func PairsOf(records []Record, node, directory string) (serving, next Record) {
	for _, r := range records {
		switch {
		case r.State == Ended || r.Primary != node || r.Directory != directory:
		case serving.ID == "":
			serving = r
		case r.State.Live():
			next = r
		}
	}
	return serving, next
}

// Serving returns the pair that protects the claim's volume, or zero. No other one is armed or promoted.
func (v View) Serving() Record {
	serving, _ := PairsOf(v.Records, v.Node, v.Directory)
	return serving
}

// Latest returns the pair that protects the volume once a replacement has finished, or zero.
func (v View) Latest() Record {
	serving, next := PairsOf(v.Records, v.Node, v.Directory)
	if next.ID != "" {
		return next
	}
	return serving
}

// IsUnwell reports whether another standby could serve a pair better.
func (v View) IsUnwell(p Pair) bool { return !v.receives(p) || !v.misfit(p.Standby).Fits() }

// receives reports whether the standby of a pair accepts copies.
func (v View) receives(p Pair) bool {
	sent, _ := v.sourceOf(p)
	return v.Machines[p.Standby].writes() && !sent.OfStandby
}

// Replacement returns a better server than the standby of a pair, or "".
func (v View) Replacement(p Pair) string {
	server, err := v.Place(p.Standby)
	if err != nil || !v.improves(server, p) {
		return ""
	}
	return server
}

// AwaitsReplacement reports whether a pair is due for another standby, but no server suits. Unwell is as for Decide.
func (v View) AwaitsReplacement(r Record, unwell time.Duration) bool {
	_, next := PairsOf(v.Records, v.Node, v.Directory)
	return r.State.Live() && next.ID == "" && v.isDue(r, unwell) && v.Replacement(r.Pair) == ""
}

// isDue reports whether the standby of a pair has been unwell for long enough to be replaced.
func (v View) isDue(r Record, unwell time.Duration) bool {
	return v.Machines[r.Standby].Lost || unwell >= ReplaceAfter
}

// improves reports whether a server that accepts copies is worth the end of a pair.
func (v View) improves(server string, old Pair) bool {
	return !v.receives(old) || v.misfit(server).Fits()
}

// decideReplacement returns Replace, End or Wait. The old standby keeps its copy, and gets new ones, until
// the new standby shows a complete copy that is about as recent.
func (v View) decideReplacement(r Record, unwell time.Duration) Action {
	serving, next := PairsOf(v.Records, v.Node, v.Directory)
	isDue := v.isDue(r, unwell)
	if next.ID == "" {
		if isDue && v.Replacement(r.Pair) != "" {
			return Replace
		}
		return Wait
	}
	isBetter := v.receives(next.Pair) && v.improves(next.Standby, serving.Pair)
	received, _ := v.ReplicaOf(next.Pair)
	isComplete := !received.Closed && !received.Current.IsZero()
	hasCaughtUp := v.current(serving.Pair).Sub(received.Current) < MaxLag
	switch {
	case r.ID == serving.ID && isBetter && isComplete && hasCaughtUp:
		return End
	case r.ID != serving.ID && isDue && !isBetter:
		return End
	}
	return Wait
}
