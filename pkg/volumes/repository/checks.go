package repository

import (
	"cmp"
	"slices"
	"time"
)

const (
	// structureEvery is how often the structure of a repository is checked.
	structureEvery = 24 * time.Hour
	// checkDelay is the time before the first check, and before the one after a failure.
	checkDelay = time.Hour
	// maxParts is the most parts into which restic divides a repository.
	maxParts = 256
	// smallVolume is the size below which one check reads all data, in bytes.
	smallVolume = 64 << 20
)

// Part is the Nth of equal parts of the data in a repository, from 1. The zero Part has no data.
type Part struct {
	N  int `json:"n"`
	Of int `json:"of"`
}

// AllData is the part that has all data.
var AllData = Part{1, 1}

// Checks is what the checks of a repository have proved. A round reads one part after another.
type Checks struct {
	Structure time.Time `json:"structure,omitzero"` // the last check that succeeded
	Data      time.Time `json:"data,omitzero"`      // the start of the last complete round
	Round     time.Time `json:"round,omitzero"`     // the start of the latest round
	Read      Part      `json:"read,omitzero"`      // the last part that it has read
	// Failed is the time of the last check if that has failed, and Error why.
	Failed time.Time `json:"failed,omitzero"`
	Error  string    `json:"error,omitempty"`
}

// Passed records a check that has succeeded.
func (c *Checks) Passed(read Part, now time.Time) {
	c.Structure, c.Failed, c.Error = now, time.Time{}, ""
	if read.N == 0 {
		return
	}
	if c.Read = read; read.N == 1 {
		c.Round = now
	}
	if read.N == read.Of {
		c.Data = c.Round
	}
}

// DueCheck reports whether a check is due, and returns the part that it must read so that all data is
// read in the period every, or never for 0. Damage does not go away, but a missing disk can come back.
func (r Record) DueCheck(every time.Duration, now time.Time) (read Part, due bool) {
	if !r.HasBackups() || r.Damage() != "" {
		return Part{}, false
	}
	// A time in the future comes from a wrong clock, and must not stop the checks.
	passed := func(d time.Duration, since time.Time) bool { return now.Sub(since) >= d || since.Sub(now) > checkDelay }
	c, delay := r.Checks, min(checkDelay, cmp.Or(every, checkDelay))
	isNew := c == Checks{} && !passed(delay, r.Backups[0].Time)
	if isNew || !passed(delay, c.Failed) {
		return Part{}, false
	}
	read, after := Part{1, r.parts(every)}, every
	if c.Read.N < c.Read.Of {
		read, after = Part{c.Read.N + 1, c.Read.Of}, every/time.Duration(c.Read.Of)*time.Duration(c.Read.N)
	}
	if every > 0 && passed(after, c.Round) {
		return read, true
	}
	return Part{}, c.Error != "" || r.Missing() || passed(structureEvery, c.Structure)
}

// parts returns into how many parts a new round divides the data: one for each day.
func (r Record) parts(every time.Duration) int {
	if r.Small() {
		return 1
	}
	return min(max(int(every/structureEvery), 1), maxParts)
}

// Small reports whether a check of all data costs little.
func (r Record) Small() bool {
	return !slices.ContainsFunc(r.Backups, func(b Backup) bool { return b.Bytes >= smallVolume })
}
