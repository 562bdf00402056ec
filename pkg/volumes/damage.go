package volumes

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// Upstream (restic 0.14 to 0.18): the exit status of a check is 1 for damage and for all other errors,
// so only its messages tell them apart. Remove these lists when damage has a status of its own.
var (
	// signsOfDamage are in the error of a check that has found missing or wrong data.
	signsOfDamage = []string{
		"repository contains errors", "LoadIndex returned errors", "does not exist", "is missing",
		"ciphertext verification failed", "invalid data returned", "wrong password or no key found",
	}
	// signsOfFault are in the error of a check that was killed, has crashed, or could not get a file.
	// restic then reports that file as damaged.
	signsOfFault = []string{"signal: ", "exit status 2", "Get the server", "Head the server", "HTTP response (5", "HTTP response (403"}
)

// showsDamage reports whether the error of a check is evidence that the repository is damaged.
func showsDamage(problem string) bool {
	has := func(sign string) bool { return strings.Contains(problem, sign) }
	return slices.ContainsFunc(signsOfDamage, has) && !slices.ContainsFunc(signsOfFault, has)
}

// wasMissing reports whether the problem of a repository is that its storage did not have it.
func wasMissing(problem string) bool { return strings.Contains(problem, errNoRepository.Error()) }

// problemOf returns the problem to store for the error of a check that shows damage. A repository that is
// missing keeps its known problem, which it still has when it is back.
func problemOf(checkErr error, known string) string {
	if wasMissing(checkErr.Error()) {
		return cmp.Or(known, errNoRepository.Error())
	}
	return checkErr.Error()
}

// disprovedByCheck reports whether a good check ends the problem of a repository. Damaged data may be
// outside its sample. Earlier versions also stored errors that were no damage.
func disprovedByCheck(problem string) bool {
	return wasMissing(problem) || !showsDamage(problem)
}

// findAgain ends the problem of a repository that was missing, if its storage has all its backups again,
// for example because its disk is mounted. The caller must have the repository's lock.
func (c *controller) findAgain(ctx context.Context, r *repository) error {
	if !wasMissing(r.Problem) {
		return nil
	}
	at, err := c.reach(ctx, r.Location)
	if err != nil {
		return err
	}
	found, err := c.Jobs.Run(ctx, at.Server, job{Kind: jobList, Targets: []target{{Repository: r.Name, Location: at}}}, nil)
	if err != nil {
		return err
	}
	for _, b := range r.Backups {
		if len(restic.Except(found.IDs, []string{b.ID})) == len(found.IDs) {
			return nil
		}
	}
	r.Problem = ""
	return c.Repositories.Change(ctx, *r, func(now *repository) { now.Problem = "" })
}
