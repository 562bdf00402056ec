package process

import (
	"regexp"
	"strings"
	"time"
)

// startGrace is how long after the start of the process errors are normal because components wait
// for each other.
const startGrace = 45 * time.Second

// processStart is approximately when this process started.
var processStart = time.Now()

// expectedError is an error that upstream logs and that needs no action. The pattern matches
// "message: error".
//
// Upstream (Kubernetes 1.37) logs them like other errors. Remove it when upstream uses a lower level
// for them. TestUpstreamSource finds the texts that are constant in upstream's source.
type expectedError struct{ pattern, reason string }

// always are errors that are normal at any time.
var always = []expectedError{
	{`context canceled`, "stop, or closed connection of a client"},
	{`^Unable to record event.*broadcaster already stopped`, "stop of the kubelet, once for each pod that it still works on"},
	{`http2: stream closed`, "closed connection of a client"},
	{`Unable to authenticate the request`, "any client can cause it, and the audit log has it"},
	{`the object has been modified; please apply your changes to the latest version`, "optimistic locking: retried"},
	{`^The manifest file is empty, ignoring`, "optional list of allowed metrics"},
	{`^Failed to set rlimit on max file handles`, "Setup has raised the limit to the maximum"},
	{`^Failed to ensure process in container with oom score`, "without CAP_SYS_RESOURCE: the unit file sets it"},
	{`^Failed to read data from checkpoint.*checkpoint is not found`, "first start of the kubelet"},
	{`failed to check if we have separate container filesystem\. Ignoring`, "only newer snapshotters of containerd report it"},
	{`Stats initialization may not have completed yet`, "the first collection precedes the first statistics"},
	{`failed with read version: \d+ is not as new as written version`, "a controller's cache is behind its own write: retried"},
	{`^Failed to get system container stats`, "cAdvisor does not track every cgroup; only a line of the kubelet's summary is missing"},
	{`^Found stale data, removed previous endpoints`, "each start of an API server without a lease; kelp reports crashes itself"},
	{`^Unable to remove peer endpoint leases.*key not found`, "each stop of a single server, which does not renew that lease"},
	{`^Failed to list existing sets.*no such file or directory`, "before kube-proxy has created its table"},
}

// starting are errors that are normal during startGrace: components retry until their dependencies
// are ready.
var starting = []expectedError{
	{`is forbidden: User "system:`, "the API server creates its roles in its first second"},
	{`RBAC: .*not found`, "the same"},
	{`connection refused`, "the API server is not up yet"},
	{`[Nn]ode "[^"]*" not found|nodes? is not registered|node is not registered yet`, "before the kubelet has registered its node"},
	{`namespaces? "[^"]*" not found`, "before the API server has created its namespaces"},
	{`^Failed to ensure lease exists, will retry`, "the same"},
	{`PLEG is not healthy: pleg has yet to be successful|runtime status check may not have completed yet`, "before the kubelet has listed containers"},
	{`cni plugin not initialized`, "before the node has its pod CIDR"},
	{`^failed to read memory cgroup (config|limits) for the pod`, "after a boot, before the kubelet has created the pod's cgroup again"},
	{`CSINode is not yet initialized`, "before the kubelet has created it"},
	{`^Error updating node status, will retry`, "before the kubelet has registered its node"},
	{`loading OpenAPI spec for .* failed|failed to download .*(503|unexpected)|ResponseCode: 503`, "aggregated APIs run in pods"},
	{`unable to retrieve the complete list of server APIs|stale GroupVersion discovery`, "the same"},
	{`service unavailable|the server is currently unable to handle the request`, "the same"},
	{`^error resolving .*: no endpoints available for service`, "the same"},
	{`[Nn]odes? "[^"]*" not found$`, "before the kubelet has registered its node"},
	{`missing content for CA bundle|not yet synced|has not (been )?synced`, "before the first list"},
	{`serviceaccounts? "default" not found`, "before the controller manager has created it"},
}

var (
	alwaysPattern   = compile(always)
	startingPattern = compile(starting)
)

func compile(list []expectedError) *regexp.Regexp {
	var patterns []string
	for _, e := range list {
		patterns = append(patterns, "(?:"+e.pattern+")")
	}
	return regexp.MustCompile(strings.Join(patterns, "|"))
}

// expected reports whether an error of upstream needs no action.
func expected(msg string, err error) bool {
	return expectedAfter(time.Since(processStart), msg, err)
}

func expectedAfter(running time.Duration, msg string, err error) bool {
	if err != nil {
		msg += ": " + err.Error()
	}
	return alwaysPattern.MatchString(msg) || running < startGrace && startingPattern.MatchString(msg)
}
