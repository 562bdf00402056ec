package doctor

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// State says whether a site, a workload, a claim or a node works.
type State string

// The states.
const (
	Ready     State = "ready"
	Starting  State = "starting" // it is not ready yet, and nothing is known to be wrong
	Degraded  State = "degraded" // it serves, but has problems
	Failing   State = "failing"  // it does not serve, or some of its paths do not
	Unchecked State = "unknown"  // it could not be checked
)

// verdict is the judgement of one object. Status, the doctor, the lists, alerts and metrics only filter
// and print verdicts, so they cannot disagree.
type verdict struct {
	kind, namespace, name string
	state                 State
	// alert has an empty code if the state needs none. Its texts quote nothing that a container wrote.
	alert health.Problem
}

// id returns the name of the object in metrics and alerts.
func (v verdict) id() string {
	if v.namespace == "" {
		return v.name
	}
	return v.kind + "/" + v.namespace + "/" + v.name
}

func (v *verdict) raise(code health.Code, severity health.Severity, cause, remedy string) {
	v.alert = health.Problem{Code: code, Object: v.id(), Severity: severity, Cause: cause, Remedy: remedy}
}

// judgeNodes returns a verdict for each Node.
func judgeNodes(e Evidence) (list []verdict) {
	e.Config.Node.Name = "" // the verdict is the same on each machine
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		v := verdict{kind: "Node", name: n.Name, state: Ready}
		code := NodePressure
		if !nodefacts.Ready(n) || isDown(e, n) {
			v.state = Failing
			code = NodeLost
		}
		problems := slices.DeleteFunc(checkNode(e, n), func(f Finding) bool { return f.Level != Problem })
		if len(problems) > 0 {
			v.alert = asProblem(code, n.Name, problems)
		}
		if len(problems) > 0 && v.state == Ready {
			v.state = Degraded
		}
		list = append(list, v)
	}
	return list
}

// judgeClaims returns a verdict for each PersistentVolumeClaim.
func judgeClaims(e Evidence) (list []verdict) {
	for i := range e.Cluster.Claims {
		c := &e.Cluster.Claims[i]
		v := verdict{kind: "PersistentVolumeClaim", namespace: c.Namespace, name: c.Name, state: Starting}
		switch {
		case c.Status.Phase == corev1.ClaimBound:
			v.state = Ready
		case isUnbound(e, c):
			v.state = Failing
		}
		list = append(list, v)
	}
	return list
}

// isUnbound reports whether a claim should have a volume by now, and has none.
func isUnbound(e Evidence, c *corev1.PersistentVolumeClaim) bool {
	return !waitsForPod(e, c) && overdueObject(e, c)
}
