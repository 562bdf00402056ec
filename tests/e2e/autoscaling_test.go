//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const workersOnly = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {pool: workers}
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: ` + scenario.WebImage + `}]
`

// nodeLost is how long Kubernetes may need to notice that a node is unreachable.
const nodeLost = 90 * time.Second

// Instances of an auto-scaling group come and go, with the user data of grow.md. Each has the
// name and address of the previous one. First a cloud controller deletes their Nodes, then kelp does.
func TestAutoscaling(t *testing.T) {
	scenario.NeedHosts(t, 2)
	s := scenario.OwnServer(t, hosts.Spec{Name: "cloud-hub", IPv4Only: true}, scenario.Block(t, "grow.md", "controller-server")+"node: {providerID: "+providerID("i-0")+"}\n")
	s.MustStartKelp(t)
	// The cloud controller may be a pod that needs DNS, so both must work before it runs.
	s.MustShell(t, "kelp status --wait")
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	if n := s.Node(t); n.Spec.ProviderID != providerID("i-0") || initialized(n) {
		t.Errorf("before the cloud controller runs, the server's Node has %+v", n.Spec)
	}
	c, hub := &cloud{}, instance{"i-0", s.Name, s.Address}
	c.running.Store(s.Name, hub)
	stopControllers := c.runControllers(t, s)
	awaitInstance(t, s, hub, true)

	s.Apply(t, workersOnly)
	hosts.Eventually(t, scenario.Soon, "the pod is pending", func(ctx context.Context) error {
		_, err := s.Shell(ctx, "kelp kubectl get pods -o jsonpath='{.items[*].status.conditions[*].reason}' | grep Unschedulable")
		return err
	})
	userData := func(command string) string {
		return s.MustShell(t, "cd /root\n"+command+"\ntest $(stat -c %a user-data.yaml) = 600; cat user-data.yaml")
	}
	withController := scenario.Block(t, "grow.md", "controller-user-data")
	host, i := c.launch(t, instance{id: "i-1", hostname: "cloud-worker"}, userData(withController))
	awaitInstance(t, s, i, true)
	awaitWorkload(t, s, "")
	if found := host.MustShell(t, `journalctl --no-pager | cat - /var/log/cloud-init*.log /var/lib/cloud/instance/scripts/runcmd | grep -cF -f /etc/kelp/token || true; ls -d /var/lib/kelp-join 2>/dev/null || true`); found != "0" {
		t.Errorf("the token is in logs or commands, or the downloads remain: %s", found)
	}

	t.Log("the cloud controller deletes the Node of a terminated instance")
	s.MustKubectl(t, "drain", i.hostname, "--ignore-daemonsets", "--delete-emptydir-data")
	c.terminate(t, host, i)
	client := s.Client(t)
	hosts.Eventually(t, nodeLost, "the Node disappears", func(ctx context.Context) error {
		if _, err := client.CoreV1().Nodes().Get(ctx, i.hostname, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return fmt.Errorf("it exists, or: %v", err)
		}
		return nil
	})
	i.id = "i-2" // it states no ID, so the controller assigns one
	host, i = c.launch(t, i, userData(scenario.Placeholders{"--kubelet-arg='provider-id=", "--node-label='note=", "aws:///{{ v1.availability_zone }}/", ""}.ReplaceIn(t, withController)))
	awaitInstance(t, s, i, true)
	pod := awaitWorkload(t, s, "")

	t.Log("a running instance registers its deleted Node again, with its ID")
	s.MustKubectl(t, "delete", "node", i.hostname)
	awaitInstance(t, s, i, true)

	t.Log("without a cloud controller, the next instance replaces one that was terminated without a drain")
	stopControllers()
	c.terminate(t, host, i)
	hosts.Eventually(t, nodeLost, "kelp status names the instance", func(ctx context.Context) error {
		_, err := s.Shell(ctx, "kelp status --components | grep 'ephemeral-nodes.*without contact: "+i.hostname+"'")
		return err
	})
	i.id = "i-3"
	_, i = c.launch(t, i, userData(scenario.Block(t, "grow.md", "user-data")))
	awaitInstance(t, s, i, false)
	awaitWorkload(t, s, pod)
}

func initialized(n *corev1.Node) bool {
	return !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return strings.HasPrefix(t.Key, "node.cloudprovider.") })
}

// awaitInstance waits until the Node of an instance is ready and has its ID and address. It also has the
// zone and DNS name if a cloud controller runs.
func awaitInstance(t *testing.T, s *scenario.Server, i instance, controller bool) {
	t.Helper()
	client := s.Client(t)
	hosts.Eventually(t, scenario.Ready, "instance "+i.id+" is a ready node", func(ctx context.Context) error {
		n, err := client.CoreV1().Nodes().Get(ctx, i.hostname, metav1.GetOptions{})
		if err != nil {
			return err
		}
		hasAddress := slices.Contains(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: i.address})
		hasName := slices.ContainsFunc(n.Status.Addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeInternalDNS })
		hasZone := n.Labels[corev1.LabelTopologyZone] == cloudZone
		if n.Spec.ProviderID != providerID(i.id) || !initialized(n) || !hasAddress || hasName != controller || hasZone != controller {
			return fmt.Errorf("its Node has %+v, the addresses %v and the labels %v", n.Spec, n.Status.Addresses, n.Labels)
		}
		return scenario.NodeReady(n)
	})
}

// awaitWorkload waits until the pod of workersOnly runs and the server reaches it and its kubelet. It
// returns the pod's name, which must not be that of the previous one.
func awaitWorkload(t *testing.T, s *scenario.Server, previous string) string {
	t.Helper()
	pod := s.AwaitPod(t, "default", "app=web", scenario.PodUp)
	if pod.Name == previous {
		t.Errorf("pod %s of the terminated instance still exists", pod.Name)
	}
	scenario.AwaitPage(t, scenario.PodUp, s.Dial, "http://"+pod.Status.PodIP+":8080/")
	hosts.Eventually(t, scenario.Soon, "kubectl exec works", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "exec", pod.Name, "--", "true")
		return err
	})
	return pod.Name
}
