package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/checks/admission"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// maxControllerDelay is the time until a controller should have processed a change. It normally
// takes milliseconds.
const maxControllerDelay = 30 * time.Second

const showLease = "kelp kubectl -n kube-system get lease " + objects.LeaderLease

// CheckControllers reports controllers that do not work.
func CheckControllers(e observe.Evidence) []issue.Issue {
	if !e.Server {
		return nil
	}
	list := append(checkPermissions(e), checkLease(e)...)
	for i := range e.Cluster.Deployments {
		d := &e.Cluster.Deployments[i]
		if age := e.Now.Sub(lastChange(d)); d.Status.ObservedGeneration < d.Generation && age > maxControllerDelay {
			text := fmt.Sprintf("deployment %s/%s was changed %s ago, and no controller has processed the change", d.Namespace, d.Name, duration.HumanDuration(age))
			list = append(list, issue.NewProblem(issue.SubjectControllers, text, controllerCause(e), suggest.ComponentLog(e, names.ControllerManager)))
			break // others have the same cause
		}
	}
	complete := e.Cluster.Errs["permissions"] == "" && e.Cluster.Errs["leases"] == "" && e.Cluster.Errs["deployments"] == ""
	if len(list) == 0 && complete {
		server := cmp.Or(objects.Leader(e.Cluster.Leases), "this server")
		list = append(list, issue.NewGood(issue.SubjectControllers, "controller-manager and scheduler run on %s with all permissions", server))
	}
	return list
}

// lastChange returns when the spec of a deployment was changed.
func lastChange(d *appsv1.Deployment) time.Time {
	changed := d.CreationTimestamp.Time
	for _, f := range d.ManagedFields {
		if f.Subresource == "" && f.Time != nil && f.Time.After(changed) {
			changed = f.Time.Time
		}
	}
	return changed
}

// checkPermissions reports control plane users without their roles.
func checkPermissions(e observe.Evidence) []issue.Issue {
	if st := e.Status; len(e.Cluster.Denied) > 0 && st != nil && st.ReadyAfter == 0 && e.Now.Sub(st.Started) < time.Minute {
		return []issue.Issue{issue.NewUnknown(issue.SubjectControllers, "permissions were not checked: the API server creates the roles while kelp starts")}
	}
	var list []issue.Issue
	for _, user := range slices.Sorted(maps.Keys(e.Cluster.Denied)) {
		text := fmt.Sprintf("%s is not allowed to %s", strings.TrimPrefix(user, "system:"), strings.Join(e.Cluster.Denied[user], ", "))
		list = append(list, issue.NewProblem(issue.SubjectControllers, text, fmt.Sprintf("the ClusterRole or ClusterRoleBinding %s was changed or deleted", user),
			suggest.RestartServer(e)+", which restores both"))
	}
	return list
}

// checkLease reports a leader lease that no server renews.
func checkLease(e observe.Evidence) []issue.Issue {
	for _, l := range e.Cluster.Leases {
		if l.Name != objects.LeaderLease || l.Spec.RenewTime == nil || l.Spec.LeaseDurationSeconds == nil {
			continue
		}
		leader := objects.Leader(e.Cluster.Leases)
		age, limit := e.Now.Sub(l.Spec.RenewTime.Time), 2*time.Duration(*l.Spec.LeaseDurationSeconds)*time.Second
		switch {
		case leader == "":
			return []issue.Issue{issue.NewProblem(issue.SubjectControllers, "no server holds the leader lease: controllers and scheduler are stopped", admission.WriteError(e, observe.LeaderLease), showLease, "kelp etcd members")}
		case age > limit:
			return []issue.Issue{issue.NewProblem(issue.SubjectControllers, fmt.Sprintf("%s has not renewed the leader lease for %s: controllers and scheduler are stopped", leader, duration.HumanDuration(age)),
				leaseCause(e, leader), suggest.On(leader, "kelp doctor"), showLease)}
		}
	}
	return nil
}

// leaseCause returns why a server does not renew the leader lease, or "" if there is no evidence.
func leaseCause(e observe.Evidence, leader string) string {
	if rejected := admission.WriteError(e, observe.LeaderLease); rejected != "" {
		return "the API server rejects the update: " + rejected
	}
	for _, c := range e.Servers {
		if c.Node == leader && !c.Responds() {
			return "that server is down or unreachable, and no other server has taken over: " + c.Failure()
		}
	}
	return ""
}

// controllerCause returns why controllers do not process changes.
func controllerCause(e observe.Evidence) string {
	if leader := objects.Leader(e.Cluster.Leases); e.Status != nil && (leader == "" || leader == e.Config.Node.Name) {
		if c := e.Component(names.ControllerManager); c.Name != "" && c.State != supervisor.Ready {
			return fmt.Sprintf("%s is %s: %s", c.Name, c.State, c.LastError)
		}
	}
	if findings := append(checkPermissions(e), checkLease(e)...); len(findings) > 0 {
		return findings[0].Text
	}
	return names.ControllerManager + " does not process its queue"
}
