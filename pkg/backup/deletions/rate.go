package deletions

import "time"

const (
	// settle is the time from a deletion to its snapshot, in which the rest of a command arrives.
	settle = 2 * time.Second
	// A namespace gets allowance snapshots at once, and then one for each interval.
	allowance = 4
	interval  = 30 * time.Second
	// bytesPerInterval makes a large snapshot count as several.
	bytesPerInterval = 4 << 20
)

// rate limits the snapshots of a namespace. It is the time at which the whole allowance is available again.
type rate struct{ refilled time.Time }

// next returns when the next snapshot is allowed.
func (r rate) next() time.Time { return r.refilled.Add(-(allowance - 1) * interval) }

// available returns how many snapshots are allowed now.
func (r rate) available(now time.Time) int {
	if !r.refilled.After(now) {
		return allowance
	}
	return int((allowance*interval - r.refilled.Sub(now)) / interval)
}

// after returns the rate after a snapshot. The debt is limited, so that the next one still finds its revision.
func (r rate) after(now time.Time, size int64) rate {
	cost := interval * time.Duration(1+size/bytesPerInterval)
	debt := max(r.refilled.Sub(now), 0) + cost
	return rate{now.Add(min(debt, (allowance+3)*interval))}
}

// group divides waiting bursts into one group for each snapshot. The bursts for which the rate has no room share
// one, which contains the state before the last of them, and what the others have deleted. Nothing is grouped
// with a later namespace of the same name.
func group(waiting []*burst, available int) (groups [][]*burst) {
	for i, b := range waiting {
		if i == 0 || len(groups) < available || waiting[i-1].has(deletedNamespace) {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], b)
	}
	return groups
}
