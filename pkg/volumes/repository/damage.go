package repository

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// Upstream (restic 0.14 to 0.18): the exit status of a check is 1 for damage and for all other errors,
// so only its messages tell them apart. Remove these lists when damage has a status of its own.
var (
	// signsOfDamage are in the error of a check that has found missing or wrong data.
	signsOfDamage = []string{
		"repository contains errors", "LoadIndex returned errors", "does not exist", "is missing",
		"ciphertext verification failed", "invalid data returned", "wrong password or no key found",
		"ciphertext too short", "config file has zero size",
	}
	// signsOfFault are in the error of a check that was killed, has crashed, or could not get a file.
	// restic then reports that file as damaged.
	signsOfFault = []string{"signal: ", "exit status 2", "Get the server", "Head the server", "HTTP response (5", "HTTP response (403"}
)

// ShowsDamage reports whether the error of a check is evidence that the repository is damaged.
func ShowsDamage(problem string) bool {
	return hasAny(problem, signsOfDamage) && !ShowsFault(problem)
}

// ShowsFault reports whether the error of a check is evidence that the cause is outside of the repository.
func ShowsFault(problem string) bool { return hasAny(problem, signsOfFault) }

func hasAny(problem string, signs []string) bool {
	return slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(problem, sign) })
}

// NeedsReadAfter reports whether the error of a restore is a reason to read all data of the repository.
// Otherwise new backups would build on changed bytes, which leave names and sizes as they are.
func (r Record) NeedsReadAfter(restore error) bool {
	changed := strings.Contains(restore.Error(), "ciphertext verification failed") || strings.Contains(restore.Error(), "invalid data returned")
	return changed && r.Problem == ""
}

// ErrMissing reports a repository that is no longer in its storage.
var ErrMissing = errors.New("the repository is missing")

// ToVerify returns the repositories with a backup of one of the sets, or of any, sorted by claim. The name
// of a repository in place of a set selects only that repository.
func ToVerify(all map[string]Record, sets []string) (list []Record) {
	wanted := func(b Backup) bool { return len(sets) == 0 || slices.Contains(sets, b.Set) }
	for _, r := range all {
		selected := slices.ContainsFunc(r.Backups, wanted) || slices.Contains(sets, r.Name)
		if r.HasBackups() && selected {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b Record) int { return cmp.Or(cmp.Compare(a.Claim, b.Claim), cmp.Compare(a.Name, b.Name)) })
	return list
}

// Fault is the kind of a repository's problem.
type Fault string

// The faults.
const (
	FaultMissing Fault = "missing" // its storage did not have it
	FaultDamaged Fault = "damaged" // a check has found wrong or missing data in it
)

// Missing reports whether the problem of a repository is that its storage did not have it.
func (r Record) Missing() bool { return r.fault() == FaultMissing }

// Damage returns the problem of a repository if that is wrong or missing data in it, else "".
func (r Record) Damage() string {
	if r.fault() != FaultDamaged {
		return ""
	}
	return r.Problem
}

// SetMissing records that the storage does not have the repository. Its damage stays, because it still has that
// when it is back.
func (r *Record) SetMissing() {
	if r.Damage() == "" {
		r.Fault, r.Problem = FaultMissing, ErrMissing.Error()
	}
}

// SetFound ends the problem of a repository that its storage has again, unless it is damaged.
func (r *Record) SetFound() { r.SetDamage(r.Damage()) }

// SetDamage replaces the problem of a repository with damage, or ends it for "".
func (r *Record) SetDamage(problem string) {
	r.Fault, r.Problem = "", problem
	if problem != "" {
		r.Fault = FaultDamaged
	}
}
