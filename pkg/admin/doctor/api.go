package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// slowAPI is a response time that users notice.
const slowAPI = time.Second

// checkAPI reports why the API server is unreachable or slow.
func checkAPI(e Evidence) []Finding {
	if e.API.Available() {
		return checkAvailableAPI(e)
	}
	return []Finding{checkUnavailableAPI(e).shows(apiDown)}
}

func checkUnavailableAPI(e Evidence) Finding {
	switch {
	case e.Status == nil:
		return problem(subjectAPI, "the API server is unreachable", kelpState(e), "solve the problem of kelp first")
	case e.API.URL == "":
		return problem(subjectAPI, "cannot connect to the API server", e.API.Err, "kelp status")
	}
	text := fmt.Sprintf("the API server at %s is unreachable", e.API.URL)
	expired, waiting := expiredCertificate(e), strings.Join(e.component(names.APIServer).WaitingFor, ", ")
	if !rejectsCertificate(e.API.Err) {
		expired = "" // it is not the reason
	}
	switch {
	case !e.Server && expired != "":
		return problem(subjectAPI, text, fmt.Sprintf("certificate %s expired: %s", expired, e.API.Err), componentLog(e, names.CertificateRenewal), restartKelp(e))
	case !e.Server:
		return checkServers(e, text)
	case e.Datastore.Err != "":
		return problem(subjectAPI, text, "the datastore does not respond: "+e.Datastore.Err, "solve the problem of the datastore first")
	case expired != "":
		return problem(subjectAPI, text, fmt.Sprintf("certificate %s expired", expired), "kelp certificate rotate "+expired)
	case waiting != "":
		return problem(subjectAPI, text, "it is waiting for "+waiting, "kelp status", journal(e))
	}
	return problem(subjectAPI, text, e.API.Err, "kelp status", journal(e))
}

// rejectsCertificate reports whether a request failed because of a certificate.
func rejectsCertificate(err string) bool {
	return slices.ContainsFunc([]string{"x509", "certificate", "tls: ", "Unauthorized", "provide credentials"}, func(part string) bool { return strings.Contains(err, part) })
}

// checkServers reports why an agent has no connection to an API server.
func checkServers(e Evidence, text string) Finding {
	const onServer = "on a server: kelp doctor"
	failed := serverFailures(e)
	switch {
	case rejectsCertificate(e.API.Err):
		return problem(subjectAPI, text, "a server responds, but the connection is rejected: "+e.API.Err, onServer, componentLog(e, names.CertificateRenewal))
	case len(e.Servers) > len(failed):
		return problem(subjectAPI, text, fmt.Sprintf("%d of %d servers respond, but requests fail: %s", len(e.Servers)-len(failed), len(e.Servers), e.API.Err), onServer, journal(e))
	case len(failed) > 0:
		return problem(subjectAPI, text, "no server is reachable: "+strings.Join(failed, "; "), onServer, "check that this machine can connect to the servers: "+command("nc", "-vzw3", host(e.Servers[0].Address), port(e.Servers[0].Address)))
	}
	return problem(subjectAPI, text, "no server is reachable: "+e.API.Err, onServer, "check that the servers are reachable from this machine: nc -vzw3 SERVER 6443")
}

func checkAvailableAPI(e Evidence) []Finding {
	latency := max(e.API.Latency, e.API.ListLatency)
	switch {
	case len(e.API.Failed) > 0 && e.Server && e.Datastore.Err == "" && !slices.ContainsFunc(e.API.Failed, func(name string) bool { return !strings.HasPrefix(name, "etcd") }):
		// The datastore responds again.
		return []Finding{warning(subjectAPI, "the API server reported for a moment that the datastore does not respond", slowDatastore(e), "kelp kubectl get --raw '/readyz?verbose'", diskActivity)}
	case len(e.API.Failed) > 0:
		return []Finding{problem(subjectAPI, "health checks of the API server fail: "+strings.Join(e.API.Failed, ", "), e.Datastore.Err, "kelp kubectl get --raw '/readyz?verbose'", componentLog(e, names.APIServer))}
	case latency > slowAPI:
		cause := slowCause(e)
		if slowest(e.Datastore.Reads) > slowRead {
			cause = slowDatastore(e)
		}
		return []Finding{warning(subjectAPI, fmt.Sprintf("the API server is slow: a request took %s", latency.Round(time.Millisecond)), cause, "kelp kubectl get --raw /metrics | grep apiserver_current_inflight_requests", busyProcesses)}
	}
	return []Finding{good(subjectAPI, "%s responds in %s", e.API.URL, latency.Round(time.Millisecond))}
}

// slowDatastore describes how slow the datastore is.
func slowDatastore(e Evidence) string {
	return fmt.Sprintf("the datastore is slow: a read took up to %s", slowest(e.Datastore.Reads).Round(time.Millisecond))
}
