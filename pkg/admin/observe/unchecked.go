package observe

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// CheckUnchecked says what could not be checked about applications, with one finding for each cause.
func CheckUnchecked(e Evidence) []issue.Issue {
	list := CheckRequests(e)
	if t := e.Traffic; t.Silent > 0 {
		text := fmt.Sprintf("the requests of sites were not checked on %d of %d pods of the gateway: %s", t.Silent, t.Asked, RequestCause(t.Err))
		f := issue.NewUnknown(issue.SubjectServices, text)
		f.Next = []string{"try again; if the gateway still does not answer, check its pods and their nodes"}
		list = append(list, f)
	}
	return list
}

// CheckRequests reports objects that could not be listed.
func CheckRequests(e Evidence) (list []issue.Issue) {
	resources := map[string][]string{}
	for _, resource := range slices.Sorted(maps.Keys(e.Cluster.Errs)) {
		cause := RequestCause(e.Cluster.Errs[resource])
		resources[cause] = append(resources[cause], resource)
	}
	for _, cause := range slices.Sorted(maps.Keys(resources)) {
		list = append(list, issue.NewUnknown(issue.SubjectCluster, fmt.Sprintf("cannot list %s: %s", issue.FirstNames(resources[cause]), cause)))
	}
	return list
}

var (
	requestURL = regexp.MustCompile(`^Get "[^"]*": `)
	lateAnswer = regexp.MustCompile(`(?i)deadline|timeout|timed out|time allotted|context canceled`)
)

// RequestCause returns the error of a request without what differs between requests.
func RequestCause(err string) string {
	err = requestURL.ReplaceAllString(err, "")
	if lateAnswer.MatchString(err) {
		return "no answer came in time"
	}
	return err
}
