package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// minProbeFailures is higher than minRepeats, because probes run often and may fail now and then.
const minProbeFailures = 10

// judgedKinds get their events from kelp, which also keeps their problems in a status or a report.
var judgedKinds = []string{"Ingress", "IngressRoute", "HelmChart", "HelmChartConfig", "Addon", "Upgrade"}

// checkRecurring shows the warning events that keep recurring, and that no other check covers.
func checkRecurring(e observe.Evidence, g *issue.Groups) {
	type topic struct {
		object objects.Name
		reason string
	}
	var topics []topic
	counted := map[topic]series{}
	example := map[topic]*corev1.Event{}
	known := indexObjects(e.Cluster)
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		object, counts := known.subjectOf(e, v)
		if !counts {
			continue
		}
		t := topic{object, v.Reason}
		if example[t] == nil {
			example[t] = v
			topics = append(topics, t)
		}
		counted[t] = counted[t].plus(seriesOf(v))
	}
	for _, t := range topics {
		s := counted[t]
		if !s.goesOn(e.Now) || s.span() < minSpan {
			continue
		}
		text := fmt.Sprintf("%s keeps getting the event %s (%s)", t.object, t.reason, s.describe(e.Now))
		look := suggest.Kubectl(example[t], "get", "events", "--sort-by=.lastTimestamp")
		f := issue.NewWarning(issue.SubjectPods, text, printable.Redact(s.message), ruleOf[t.reason].before(look)...)
		f.About = t.object
		g.Add("event "+t.reason+" "+s.message, f)
	}
}

// objectIndex has the objects that were listed, by kind and then by namespace/name.
type objectIndex map[string]map[string]metav1.Object

func indexObjects(c objects.Cluster) objectIndex {
	return objectIndex{
		"Pod": byName(c.Pods), "Deployment": byName(c.Deployments), "ReplicaSet": byName(c.ReplicaSets),
		"StatefulSet": byName(c.StatefulSets), "DaemonSet": byName(c.DaemonSets), "Job": byName(c.Jobs), "CronJob": byName(c.CronJobs),
		"HorizontalPodAutoscaler": byName(c.Autoscalers), "Service": byName(c.Services), "Node": byName(c.Nodes),
		"PersistentVolumeClaim": byName(c.Claims), "PersistentVolume": byName(c.Volumes),
	}
}

func byName[T any](list []T) map[string]metav1.Object {
	found := map[string]metav1.Object{}
	for i := range list {
		o := any(&list[i]).(metav1.Object)
		found[o.GetNamespace()+"/"+o.GetName()] = o
	}
	return found
}

// subjectOf returns the object for which an event counts. For a pod, that is its workload.
func (x objectIndex) subjectOf(e observe.Evidence, v *corev1.Event) (object objects.Name, counts bool) {
	about := v.InvolvedObject
	name := about.Namespace + "/" + about.Name
	ofKind, listed := x[about.Kind]
	o := ofKind[name]
	exists := o != nil && observe.IsAbout(v, o)
	isGone := listed && !exists
	isFromKelp := strings.HasPrefix(v.ReportingController, "kelp.io/") // it reports these problems itself, until they end
	if isGone || isFromKelp || !inOwnNamespace(v) || slices.Contains(judgedKinds, about.Kind) {
		return objects.Name{}, false
	}
	if p, isPod := o.(*corev1.Pod); isPod {
		return e.OwnerOf(p), troublesPod(v, p)
	}
	// Other controllers use reasons such as Failed, too, and nothing judges the state of their objects.
	how := ruleOf[v.Reason].treatment
	isUnjudged := !listed && how != harmless
	return objects.Name{Kind: about.Kind, Namespace: about.Namespace, Name: about.Name}, how == shown || isUnjudged
}

// inOwnNamespace reports whether an event is where Kubernetes puts those of its object. Tenants can
// write events about anything.
func inOwnNamespace(v *corev1.Event) bool {
	return v.Namespace == cmp.Or(v.InvolvedObject.Namespace, metav1.NamespaceDefault)
}

// troublesPod reports whether an event says more than the state of its pod.
func troublesPod(v *corev1.Event, p *corev1.Pod) bool {
	ready := podutil.IsPodReady(p)
	isOver := ready && observe.EventTime(v).Sub(podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time) < statusLag
	switch {
	case isOver, p.DeletionTimestamp != nil:
		return false
	case v.Reason == "Unhealthy":
		return ready && seriesOf(v).count >= minProbeFailures && probeExecFault(v.Message) == "" // a missing program has a note
	}
	return ruleOf[v.Reason].treatment == shown
}
