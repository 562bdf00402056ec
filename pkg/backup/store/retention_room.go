package store

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

// demandedBy returns the retention that keeps the newest complete snapshot, and what a person has asked for.
func demandedBy(s config.Snapshots, explicit config.Explicit) retention {
	r := retention{Keep: 1, calendar: calendarOf(s)}
	if explicit.Retain {
		r.Keep, r.MaxAge = s.Retain, time.Duration(s.MaxAge)
	}
	if !explicit.KeepDaily {
		r.Daily = 0
	}
	return r
}

// Expendable returns the scheduled snapshots of this server that only a default keeps, the oldest first. The list must
// start with the oldest snapshot.
func (owner Owner) Expendable(list []Entry, now time.Time) ([]Entry, error) {
	o, err := originOf(owner)
	if err != nil {
		return nil, err
	}
	return demandedBy(owner.Snapshots, owner.Explicit).surplus(list, o, now), nil
}

// Overage returns the scheduled snapshots of this server that are older than snapshots.maxAge, and that no calendar
// keeps which a person has set. They stay only because they are the newest of this server.
func (owner Owner) Overage(list []Entry, now time.Time) ([]Entry, error) {
	o, err := originOf(owner)
	if err != nil || owner.Snapshots.MaxAge == 0 {
		return nil, err
	}
	list = scheduledOn(list, o)
	kept := demandedBy(owner.Snapshots, owner.Explicit).keeps(list)
	return slices.DeleteFunc(list, func(e Entry) bool {
		return kept[e.Name] || now.Sub(e.Created) <= time.Duration(owner.Snapshots.MaxAge)
	}), nil
}
