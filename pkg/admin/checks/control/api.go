package control

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/pki"
)

// CheckAPI reports why the API server is unreachable or slow.
func CheckAPI(e observe.Evidence) []issue.Issue {
	if e.API.Available() {
		return checkAvailableAPI(e)
	}
	return []issue.Issue{checkUnavailableAPI(e).Shows(issue.APIDown)}
}

func checkUnavailableAPI(e observe.Evidence) issue.Issue {
	switch {
	case e.Status == nil:
		return issue.NewProblem(issue.SubjectAPI, "the API server is unreachable", observe.KelpState(e), "solve the problem of kelp first")
	case e.API.URL == "":
		return issue.NewProblem(issue.SubjectAPI, "cannot connect to the API server", e.API.Err, "kelp status")
	}
	text := fmt.Sprintf("the API server at %s is unreachable", e.API.URL)
	expired := expiredCertificate(e)
	waiting := strings.Join(e.Component(names.APIServer).WaitingFor, ", ")
	if !rejectsCertificate(e.API.Err) {
		expired = "" // it is not the reason
	}
	switch {
	case !e.Server && expired != "":
		return issue.NewProblem(issue.SubjectAPI, text, fmt.Sprintf("certificate %s expired: %s", expired, e.API.Err), suggest.ComponentLog(e, names.CertificateRenewal), suggest.RestartKelp(e))
	case !e.Server:
		return checkServers(e, text)
	case e.Datastore.Err != "":
		return issue.NewProblem(issue.SubjectAPI, text, "the datastore does not respond: "+e.Datastore.Err, "solve the problem of the datastore first")
	case expired != "":
		return issue.NewProblem(issue.SubjectAPI, text, fmt.Sprintf("certificate %s expired", expired), "kelp certificate rotate "+expired)
	case waiting != "":
		return issue.NewProblem(issue.SubjectAPI, text, "it is waiting for "+waiting, "kelp status", suggest.Journal(e))
	}
	return issue.NewProblem(issue.SubjectAPI, text, e.API.Err, "kelp status", suggest.Journal(e))
}

// rejectsCertificate reports whether a request failed because of a certificate.
func rejectsCertificate(err string) bool {
	return slices.ContainsFunc([]string{"x509", "certificate", "tls: ", "Unauthorized", "provide credentials"}, func(part string) bool { return strings.Contains(err, part) })
}

// checkServers reports why an agent has no connection to an API server.
func checkServers(e observe.Evidence, text string) issue.Issue {
	const onServer = "on a server: kelp doctor"
	failed := serverFailures(e)
	switch {
	case rejectsCertificate(e.API.Err):
		return issue.NewProblem(issue.SubjectAPI, text, "a server responds, but the connection is rejected: "+e.API.Err, onServer, suggest.ComponentLog(e, names.CertificateRenewal))
	case len(e.Servers) > len(failed):
		return issue.NewProblem(issue.SubjectAPI, text, fmt.Sprintf("%d of %d servers respond, but requests fail: %s", len(e.Servers)-len(failed), len(e.Servers), e.API.Err), onServer, suggest.Journal(e))
	case len(failed) > 0:
		return issue.NewProblem(issue.SubjectAPI, text, "no server is reachable: "+strings.Join(failed, "; "), onServer, "check that this machine can connect to the servers: "+suggest.Command("nc", "-vzw3", observe.HostOf(e.Servers[0].Address), observe.PortOf(e.Servers[0].Address)))
	}
	return issue.NewProblem(issue.SubjectAPI, text, "no server is reachable: "+e.API.Err, onServer, "check that the servers are reachable from this machine: nc -vzw3 SERVER 6443")
}

func checkAvailableAPI(e observe.Evidence) []issue.Issue {
	latency := max(e.API.Latency, e.API.ListLatency)
	switch {
	case len(e.API.Failed) > 0 && e.Server && e.Datastore.Err == "" && !slices.ContainsFunc(e.API.Failed, func(name string) bool { return !strings.HasPrefix(name, "etcd") }):
		// The datastore responds again.
		return []issue.Issue{issue.NewWarning(issue.SubjectAPI, "the API server reported for a moment that the datastore does not respond", slowDatastore(e), "kelp kubectl get --raw '/readyz?verbose'", suggest.DiskActivity)}
	case len(e.API.Failed) > 0:
		return []issue.Issue{issue.NewProblem(issue.SubjectAPI, "health checks of the API server fail: "+strings.Join(e.API.Failed, ", "), e.Datastore.Err, "kelp kubectl get --raw '/readyz?verbose'", suggest.ComponentLog(e, names.APIServer))}
	case latency > observe.SlowAPI:
		cause := observe.SlowCause(e)
		if observe.Slowest(e.Datastore.Reads) > observe.SlowRead {
			cause = slowDatastore(e)
		}
		return []issue.Issue{issue.NewWarning(issue.SubjectAPI, fmt.Sprintf("the API server is slow: a request took %s", latency.Round(time.Millisecond)), cause, "kelp kubectl get --raw /metrics | grep apiserver_current_inflight_requests", suggest.BusyProcesses)}
	}
	return []issue.Issue{issue.NewGood(issue.SubjectAPI, "%s responds in %s", e.API.URL, latency.Round(time.Millisecond))}
}

// slowDatastore describes how slow the datastore is.
func slowDatastore(e observe.Evidence) string {
	return fmt.Sprintf("the datastore is slow: a read took up to %s", observe.Slowest(e.Datastore.Reads).Round(time.Millisecond))
}

// expiredCertificate returns the name of an expired certificate, or "".
func expiredCertificate(e observe.Evidence) string {
	i := slices.IndexFunc(e.Certificates, func(c pki.Status) bool { return !c.NotAfter.IsZero() && c.NotAfter.Before(e.Now) })
	if i < 0 {
		return ""
	}
	return e.Certificates[i].Name
}
