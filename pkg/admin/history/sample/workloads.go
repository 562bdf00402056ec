package sample

import (
	"maps"
	"math"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// maxCores limits what a node can claim.
const maxCores = 4096

func (p *pass) addWorkloads(list issue.Verdicts) {
	for _, v := range list.Of(issue.Workload) {
		p.Present.Workloads = append(p.Present.Workloads, period.Workload{Thing: p.things[thingOf(v)], System: v.IsSystem()})
	}
	if p.Lacks("pods") { // the next list shows the restarts of this minute
		maps.Copy(p.after.restarts, p.before.restarts)
	}
	for i := range p.Cluster.Pods {
		o := &p.Cluster.Pods[i]
		p.addPod(pod{o, keyOf(period.KindWorkload, p.OwnerOf(o).ID())})
	}
	for node, summary := range p.Usage {
		for _, stats := range summary.Pods {
			if o, runsThere := p.pods[onNode{node, stats.PodRef.UID}]; runsThere {
				p.addUsage(o.workload, string(o.UID), stats)
			}
		}
	}
}

// addPod makes a pod known, and adds its new restarts.
func (p *pass) addPod(o pod) {
	if first, known := p.firstNewPod[o.workload.Name]; p.isNew(o) && (!known || o.CreationTimestamp.Time.Before(first)) {
		p.firstNewPod[o.workload.Name] = o.CreationTimestamp.Time
	}
	uid := string(o.UID)
	p.pods[onNode{o.Spec.NodeName, uid}] = o
	if static := o.Annotations[corev1.MirrorPodAnnotationKey]; static != "" { // the kubelet knows it by this UID
		p.pods[onNode{o.Spec.NodeName, static}] = o
	}
	var restarts uint64
	for _, c := range slices.Concat(o.Status.InitContainerStatuses, o.Status.ContainerStatuses) {
		restarts += uint64(max(c.RestartCount, 0))
		if _, id, found := strings.Cut(c.ContainerID, "://"); found {
			p.pods[onNode{o.Spec.NodeName, id}] = o
		}
	}
	p.addCrashes(o)
	p.after.restarts[uid] = restarts
	before, known := p.before.restarts[uid]
	hasBaseline := known || p.isNew(o)
	if restarts > before && hasBaseline {
		p.cells.Of(o.workload).Restarts += restarts - before
	}
}

// addUsage adds a pod to its workload, or a node to itself. It prefers the mean use of processors since the
// previous observation to that of the moment.
func (p *pass) addUsage(k record.Key, uid string, now Stats) {
	if now.Memory.Bytes == 0 { // it was not measured yet
		return
	}
	p.after.cpu[uid] = now.CPU
	cores := float64(now.CPU.NanoCores) / 1e9
	before, known := p.before.cpu[uid]
	if known && now.CPU.Time.After(before.Time) && now.CPU.NanoSeconds >= before.NanoSeconds {
		cores = float64(now.CPU.NanoSeconds-before.NanoSeconds) / float64(now.CPU.Time.Sub(before.Time))
	}
	memory := kibibytes(int64(now.Memory.Bytes))
	p.cells.Of(k).Include(&record.Cell{Samples: 1, CPU: uint64(math.Round(min(cores, maxCores) * record.UnitsPerCore)), Memory: memory, Peak: memory})
}

func (p *pass) addRollouts() {
	for i := range p.Cluster.Deployments {
		o := &p.Cluster.Deployments[i]
		p.addRollout("Deployment", o, o.Annotations["deployment.kubernetes.io/revision"], &o.Spec.Template.Spec)
	}
	for i := range p.Cluster.StatefulSets {
		o := &p.Cluster.StatefulSets[i]
		p.addRollout("StatefulSet", o, o.Status.UpdateRevision, &o.Spec.Template.Spec)
	}
	for i := range p.Cluster.DaemonSets {
		o := &p.Cluster.DaemonSets[i]
		p.addRollout("DaemonSet", o, o.Annotations[appsv1.DeprecatedTemplateGeneration], &o.Spec.Template.Spec)
	}
}

func (p *pass) addRollout(kind string, o metav1.Object, revision string, spec *corev1.PodSpec) {
	var images []string
	for i := range spec.Containers {
		images = append(images, spec.Containers[i].Image)
	}
	e := period.Event{Type: period.EventRollout, Kind: period.KindWorkload, Name: kind + "/" + o.GetNamespace() + "/" + o.GetName()}
	e.Time = p.firstNewPod[e.Name] // the observation would put the rollout after the failure that it causes
	e.Text = "rollout of revision " + revision + " with " + strings.Join(images, ", ")
	p.Facts = append(p.Facts, timeline.Fact{Event: e, Value: revision, Notable: p.isNew(o)})
}
