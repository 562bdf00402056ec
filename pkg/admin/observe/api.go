package observe

import (
	"context"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// checkReadyz asks the API server for the results of its own checks.
func checkReadyz(ctx context.Context, client objects.Client) API {
	a := API{URL: client.URL}
	start := time.Now()
	body, err := client.Kube.Discovery().RESTClient().Get().AbsPath("/readyz").Param("verbose", "true").MaxRetries(0).DoRaw(ctx)
	a.Latency = time.Since(start)
	a.Failed = failedChecks(string(body))
	if err != nil && len(a.Failed) == 0 {
		a.Err = err.Error()
	}
	return a
}

// failedChecks returns the names of the failed checks in the response to /readyz?verbose, which has
// lines like
//
//	[-]etcd failed: reason withheld
func failedChecks(text string) []string {
	var names []string
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "[-]"); ok {
			name, _, _ := strings.Cut(rest, " ")
			names = append(names, name)
		}
	}
	return names
}

// SlowAPI is a response time that users notice.
const SlowAPI = time.Second
