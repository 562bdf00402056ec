package doctor

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// lacks reports whether one of the resources could not be listed.
func (e Evidence) lacks(resources ...string) bool {
	return slices.ContainsFunc(resources, func(r string) bool { return e.Cluster.Errs[r] != "" })
}

// checkUnchecked says what could not be checked about applications, with one finding for each cause.
func checkUnchecked(e Evidence) []Finding {
	list := checkRequests(e)
	if t := e.Traffic; t.Silent > 0 {
		text := fmt.Sprintf("the requests of sites were not checked on %d of %d pods of the gateway: %s", t.Silent, t.Asked, requestCause(t.Err))
		list = append(list, unknown(subjectServices, text))
	}
	return list
}

// checkRequests reports objects that could not be listed.
func checkRequests(e Evidence) (list []Finding) {
	resources := map[string][]string{}
	for _, resource := range slices.Sorted(maps.Keys(e.Cluster.Errs)) {
		cause := requestCause(e.Cluster.Errs[resource])
		resources[cause] = append(resources[cause], resource)
	}
	for _, cause := range slices.Sorted(maps.Keys(resources)) {
		list = append(list, unknown(subjectCluster, fmt.Sprintf("cannot list %s: %s", firstNames(resources[cause]), cause)))
	}
	return list
}

var (
	requestURL = regexp.MustCompile(`^Get "[^"]*": `)
	lateAnswer = regexp.MustCompile(`(?i)deadline|timeout|timed out|time allotted|context canceled`)
)

// requestCause returns the error of a request without what differs between requests.
func requestCause(err string) string {
	err = requestURL.ReplaceAllString(err, "")
	if lateAnswer.MatchString(err) {
		return "no answer came in time"
	}
	return err
}

var errDisk = errors.New("a disk or a network file system does not respond")

// whyLate returns why reading some files has taken many seconds. It blames a disk only on a machine that
// has enough CPU and memory.
func whyLate(l Load) error {
	if found := l.shortages(); len(found) > 0 {
		return errors.New("the check did not finish: " + strings.Join(found, "; "))
	}
	return errDisk
}

// unfinishedChecks is the finding about checks of this machine that have not ended in time.
func unfinishedChecks(l Load) Finding {
	const text = "the checks of this machine did not finish"
	if found := l.shortages(); len(found) > 0 {
		return Finding{Level: Unknown, Subject: subjectMachine, Text: text, Cause: strings.Join(found, "; "), Next: []string{busyProcesses}}
	}
	return problem(subjectMachine, text, errDisk.Error(), "dmesg --level=err,warn | tail")
}
