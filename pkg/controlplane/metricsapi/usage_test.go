package metricsapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"
)

// measured returns the statistics of a container or node in JSON, as kubelets write them.
func measured(at string, rate, total, memory int) string {
	return fmt.Sprintf(`"cpu": {"time": "2030-01-02T03:04:%sZ", "usageNanoCores": %d, "usageCoreNanoSeconds": %d}, "memory": {"workingSetBytes": %d}`, at, rate, total, memory)
}

func summary(t *testing.T, node string, pods ...string) *stats.Summary {
	t.Helper()
	s := &stats.Summary{}
	text := fmt.Sprintf(`{"node": {%s}, "pods": [%s]}`, node, strings.Join(pods, ","))
	if err := json.Unmarshal([]byte(text), s); err != nil {
		t.Fatal(err)
	}
	return s
}

func podStats(name string, containers ...string) string {
	list := make([]string, len(containers))
	for i, c := range containers {
		list[i] = fmt.Sprintf(`{"name": "c%d", %s}`, i, c)
	}
	return fmt.Sprintf(`{"podRef": {"name": %q, "namespace": "default"}, "containers": [%s]}`, name, strings.Join(list, ","))
}

func pod(name, node string, phase corev1.PodPhase) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "default", Labels: map[string]string{"app": name}},
		Spec:       corev1.PodSpec{NodeName: node}, Status: corev1.PodStatus{Phase: phase},
	}
}

func podLister(t *testing.T, pods ...*corev1.Pod) corelisters.PodLister {
	t.Helper()
	indexer := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc})
	for _, p := range pods {
		if err := indexer.Add(p); err != nil {
			t.Fatal(err)
		}
	}
	return corelisters.NewPodLister(indexer)
}

func TestMetricsComeFromTheNodesOfThePods(t *testing.T) {
	t.Parallel()
	const complete, new = 250_000_000, 0
	all := map[string]*usage{
		"one": usageOf(summary(t, measured("10", 1_500_000_000, 9e9, 4<<30),
			podStats("web", measured("09", complete, 5e9, 1<<20), measured("07", 0, 7e9, 2<<20)),
			podStats("starting", measured("09", complete, 5e9, 1<<20), measured("09", new, 0, 0)),
			podStats("stolen", measured("09", complete, 5e9, 1<<20)))),
		"two": usageOf(summary(t, measured("10", new, 9e9, 4<<30), podStats("stolen", measured("08", 1_000_000, 5e9, 3<<20)))),
	}
	var asked []string
	g := getter{
		pods: podLister(t, pod("web", "one", corev1.PodRunning), pod("starting", "one", corev1.PodRunning), pod("stolen", "two", corev1.PodRunning), pod("done", "three", corev1.PodSucceeded)),
		usage: func(nodes []string) map[string]*usage {
			slices.Sort(nodes)
			asked = append(asked, strings.Join(nodes, " "))
			return all
		},
	}

	nodes, err := g.GetNodeMetrics(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}}, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "two"}}, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "gone"}})
	if err != nil || len(nodes) != 1 {
		t.Fatalf("got metrics of %d nodes, %v; want only those of node one, because two was measured once", len(nodes), err)
	}
	if n := nodes[0]; n.Name != "one" || n.Usage.Cpu().String() != "1500m" || n.Usage.Memory().String() != "4Gi" || n.Timestamp.UTC().Second() != 10 || n.Window.Duration != window {
		t.Errorf("the metrics of the node are %+v", n)
	}

	running := runningPods{pods: g.pods}
	objects, err := running.ByNamespace("default").List(labels.Everything())
	if err != nil || len(objects) != 3 {
		t.Fatalf("listed %d running pods, %v", len(objects), err)
	}
	if _, err := running.ByNamespace("default").Get("done"); err == nil {
		t.Error("a finished pod is available")
	}
	metadata := make([]*metav1.PartialObjectMetadata, len(objects))
	for i, o := range objects {
		metadata[i] = o.(*metav1.PartialObjectMetadata)
	}
	pods, err := g.GetPodMetrics(metadata...)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, p := range pods {
		text := fmt.Sprintf("%s %02d:", p.Labels["app"], p.Timestamp.UTC().Second())
		for _, c := range p.Containers {
			text += fmt.Sprintf(" %s %s %s", c.Name, c.Usage.Cpu(), c.Usage.Memory())
		}
		got[p.Name] = text
	}
	// Node one also reports a pod of node two.
	if len(got) != 2 || got["web"] != "web 07: c0 250m 1Mi c1 0 2Mi" || got["stolen"] != "stolen 08: c0 1m 3Mi" {
		t.Errorf("the metrics of the pods are %v", got)
	}
	if want := []string{"gone one two", "one two"}; !slices.Equal(asked, want) {
		t.Errorf("asked for the nodes %q, want %q", asked, want)
	}
}
