package apiserver

import (
	"net/http"
	"slices"
	"strings"

	"k8s.io/apiserver/pkg/endpoints/request"
)

// allowStreams exempts some paths from the time limit of requests, like the logs of pods.
func allowStreams(isLongRunning *request.LongRunningRequestCheck, prefixes []string) {
	upstream := *isLongRunning
	*isLongRunning = func(r *http.Request, info *request.RequestInfo) bool {
		return upstream(r, info) || slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(r.URL.Path, prefix) })
	}
}
