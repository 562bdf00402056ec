package metrics

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/supervisor"
)

// HealthPaths are the checks that Health serves, for all components and, followed by a slash and a
// name, for one.
var HealthPaths = []string{"healthz", "livez", "readyz"}

// passes reports whether a component in this state passes a check. A component that is starting is
// alive and healthy, but not ready.
func passes(check string, s supervisor.State) bool {
	switch check {
	case "readyz":
		return s == supervisor.Ready || s == supervisor.Skipping
	case "healthz":
		if s == supervisor.Degraded || s == supervisor.Failing {
			return false
		}
	}
	return s != supervisor.Failed && s != supervisor.Stopping && s != supervisor.Stopped
}

// Health serves /readyz, /readyz/COMPONENT and so on like the API server: status 200 or 503, a line
// for each component with ?verbose or if a check fails, and ?exclude=COMPONENT.
func Health(snapshot func() supervisor.Snapshot) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		check, name, single := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		if !slices.Contains(HealthPaths, check) {
			http.NotFound(w, r)
			return
		}
		query := r.URL.Query()
		var report bytes.Buffer
		failed, found := 0, false
		for _, c := range snapshot().Components {
			if single && c.Name != name || !single && slices.Contains(query["exclude"], c.Name) {
				continue
			}
			found = true
			if passes(check, c.State) {
				fmt.Fprintf(&report, "[+]%s %s\n", c.Name, c.State)
				continue
			}
			failed++
			fmt.Fprintf(&report, "[-]%s %s%s\n", c.Name, c.State, reason(c))
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-cache, private")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		// Errors of writing mean that the client has disconnected.
		_, verbose := query["verbose"]
		switch {
		case !found:
			http.Error(w, fmt.Sprintf("unknown component %q", name), http.StatusNotFound)
		case failed > 0:
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprintf(w, "%s%s check failed\n", report.Bytes(), check)
		case verbose:
			_, _ = fmt.Fprintf(w, "%s%s check passed\n", report.Bytes(), check)
		default:
			_, _ = w.Write([]byte("ok"))
		}
	})
}

// reason returns why a component fails a check, on one line.
func reason(c supervisor.Status) string {
	if len(c.WaitingFor) > 0 {
		return ": waiting for " + strings.Join(c.WaitingFor, ", ")
	}
	if first, _, _ := strings.Cut(c.LastError, "\n"); first != "" {
		return ": " + first
	}
	return ""
}
