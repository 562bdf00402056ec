package restic

import (
	"regexp"
	"strconv"
)

// selinuxLabel is the extended attribute that SELinux gives each new file, and refuses to remove.
const selinuxLabel = "security.selinux"

// Upstream (restic 0.17): a restore removes each extended attribute that the snapshot lacks, and has no
// flag to leave one alone. It writes all files, counts the errors and skips --verify; the hashes of the data
// are checked while it is read. Remove it when kelp requires 0.18. TestRestoreToleratesLabelsOfSELinux
// covers it.
var (
	labelStays = regexp.MustCompile(`xattr\.LRemove .* ` + regexp.QuoteMeta(selinuxLabel) + `: (permission denied|operation not permitted)$`)
	errorCount = regexp.MustCompile(`^Fatal: There were (\d+) errors$`)
)

// labelErrors counts the errors of a restore that are only about labels.
type labelErrors struct {
	labels int
	all    int // as restic has counted them
}

// count reports whether a line of the standard error is about a label.
func (e *labelErrors) count(text string) bool {
	if m := errorCount.FindStringSubmatch(text); m != nil {
		e.all, _ = strconv.Atoi(m[1]) // a number that is too large matches no count
	}
	if !labelStays.MatchString(text) {
		return false
	}
	e.labels++
	return true
}

// onlyLabelsStayed reports whether a restore has ended with no other errors.
func (e *labelErrors) onlyLabelsStayed() bool { return e.labels > 0 && e.labels == e.all }
