package nodecache

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/internal/kubetest"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// node returns a Node with what a kubelet writes.
func node(name string) *corev1.Node {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{"kelp.io/kept": "", "other": strings.Repeat("x", 1000)}}}
	for i := range 50 {
		n.Status.Images = append(n.Status.Images, corev1.ContainerImage{Names: []string{fmt.Sprintf("registry.example.test/image-%d@sha256:%064d", i, i)}})
	}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeMemoryPressure}, {Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.Now()}}
	return n
}

func open(t *testing.T, c *Cache) *Nodes {
	t.Helper()
	n, err := c.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := n.WaitForSync(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n
}

// requests returns the number of requests with a verb.
func requests(client *fake.Clientset, verb string) int {
	n := 0
	for _, a := range client.Actions() {
		if a.GetVerb() == verb {
			n++
		}
	}
	return n
}

func TestComponentsShareOneWatch(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(node("a"))
	c := New(func() (kubernetes.Interface, error) { return client, nil })
	first, second := open(t, c), open(t, c)
	if n := requests(client, "list") + requests(client, "watch"); n > 2 {
		t.Errorf("%d requests for two components: %v", n, client.Actions())
	}
	first.Close()
	if _, err := second.Lister().Get("a"); err != nil {
		t.Errorf("after the end of another component: %v", err)
	}
	second.Close()
	client.ClearActions()
	third := open(t, c)
	defer third.Close()
	kubetest.AwaitRequest(t, client, "watch", "nodes") // the next component starts a new one
}

func TestOnlyChangesAreReported(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(node("a"))
	n := open(t, New(func() (kubernetes.Interface, error) { return client, nil }))
	defer n.Close()
	changes := make(chan struct{}, 10)
	n.OnChange(nil, func() { changes <- struct{}{} })
	<-changes // the existing Node
	update := func(version string, change func(*corev1.Node)) {
		t.Helper()
		next := node("a")
		next.ResourceVersion = version
		change(next)
		if _, err := client.CoreV1().Nodes().Update(t.Context(), next, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := poll.Until(t.Context(), 20*time.Second, func(context.Context) error {
			have, err := n.Lister().Get("a")
			if err == nil && have.ResourceVersion != version {
				err = fmt.Errorf("the cache has version %s", have.ResourceVersion)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	update("2", func(n *corev1.Node) {
		n.Status.Conditions[1].LastHeartbeatTime = metav1.NewTime(time.Now().Add(time.Hour))
	})
	update("3", func(n *corev1.Node) { n.Status.Images = nil })
	update("4", func(n *corev1.Node) { n.Status.Conditions[1].Status = corev1.ConditionFalse })
	<-changes
	if len(changes) > 0 {
		t.Errorf("%d changes are reported, want one", 1+len(changes))
	}
}

// The memory for a Node must not depend on its images and conditions.
func TestTrimmedNodesAreSmall(t *testing.T) {
	t.Parallel()
	trimmed, err := trim(node("a"))
	if err != nil {
		t.Fatal(err)
	}
	n, ok := trimmed.(*corev1.Node)
	if !ok || n.Size() > 200 || !nodefacts.Ready(n) || len(n.Annotations) != 1 {
		t.Errorf("of %d bytes remain %d: %+v", node("a").Size(), n.Size(), n)
	}
}
