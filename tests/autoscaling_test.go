//go:build e2e

package tests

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

	"github.com/kelp-project/kelp/tests/hosts"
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
      containers: [{name: web, image: ` + webImage + `}]
`

// nodeLost is how long Kubernetes may need to notice that a node is unreachable.
const nodeLost = 90 * time.Second

// Instances of an auto-scaling group come and go, with the user data of autoscaling.md. Each has the
// name and address of the previous one. First a cloud controller deletes their Nodes, then kelp does.
func TestAutoscaling(t *testing.T) {
	needHosts(t, 2)
	s := ownServer(t, hosts.Spec{Name: "cloud-hub", IPv4Only: true}, block(t, "autoscaling.md", "controller-server")+"node: {providerID: "+providerID("i-0")+"}\n")
	s.start(t)
	// The cloud controller may be a pod that needs DNS, so both must work before it runs.
	s.run(t, "kelp status --wait")
	s.awaitDeployments(t, "kube-system", 1, ready)
	if n := s.node(t); n.Spec.ProviderID != providerID("i-0") || initialized(n) {
		t.Errorf("before the cloud controller runs, the server's Node has %+v", n.Spec)
	}
	c, hub := &cloud{}, instance{"i-0", s.Name, s.Address}
	c.running.Store(s.Name, hub)
	stopControllers := c.runControllers(t, s)
	s.awaitInstance(t, hub, true)

	s.apply(t, workersOnly)
	hosts.Eventually(t, soon, "the pod is pending", func(ctx context.Context) error {
		_, err := s.Shell(ctx, "kelp kubectl get pods -o jsonpath='{.items[*].status.conditions[*].reason}' | grep Unschedulable")
		return err
	})
	userData := func(command string) string {
		return s.run(t, "cd /root\n"+command+"\ntest $(stat -c %a user-data.yaml) = 600; cat user-data.yaml")
	}
	withController := block(t, "autoscaling.md", "controller-user-data")
	host, i := c.launch(t, instance{id: "i-1", hostname: "cloud-worker"}, userData(withController))
	s.awaitInstance(t, i, true)
	s.awaitWorkload(t, "")
	if found := host.run(t, `journalctl --no-pager | cat - /var/log/cloud-init*.log /var/lib/cloud/instance/scripts/runcmd | grep -cF -f /etc/kelp/token || true; ls -d /var/lib/kelp-join 2>/dev/null || true`); found != "0" {
		t.Errorf("the token is in logs or commands, or the downloads remain: %s", found)
	}

	t.Log("the cloud controller deletes the Node of a terminated instance")
	s.kubectl(t, "drain", i.hostname, "--ignore-daemonsets", "--delete-emptydir-data")
	c.terminate(t, host, i)
	client := s.client(t)
	hosts.Eventually(t, nodeLost, "the Node disappears", func(ctx context.Context) error {
		if _, err := client.CoreV1().Nodes().Get(ctx, i.hostname, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return fmt.Errorf("it exists, or: %v", err)
		}
		return nil
	})
	i.id = "i-2" // it states no ID, so the controller assigns one
	host, i = c.launch(t, i, userData(placeholders{"--kubelet-arg='provider-id=", "--node-label='note=", "aws:///{{ v1.availability_zone }}/", ""}.replaceIn(t, withController)))
	s.awaitInstance(t, i, true)
	pod := s.awaitWorkload(t, "")

	t.Log("a running instance registers its deleted Node again, with its ID")
	s.kubectl(t, "delete", "node", i.hostname)
	s.awaitInstance(t, i, true)

	t.Log("without a cloud controller, the next instance replaces one that was terminated without a drain")
	stopControllers()
	c.terminate(t, host, i)
	hosts.Eventually(t, nodeLost, "kelp status names the instance", func(ctx context.Context) error {
		_, err := s.Shell(ctx, "kelp status --components | grep 'ephemeral-nodes.*without contact: "+i.hostname+"'")
		return err
	})
	i.id = "i-3"
	_, i = c.launch(t, i, userData(block(t, "autoscaling.md", "user-data")))
	s.awaitInstance(t, i, false)
	s.awaitWorkload(t, pod)
}

func initialized(n *corev1.Node) bool {
	return !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return strings.HasPrefix(t.Key, "node.cloudprovider.") })
}

// awaitInstance waits until the Node of an instance is ready and has its ID and address. It also has the
// zone and DNS name if a cloud controller runs.
func (s *server) awaitInstance(t *testing.T, i instance, controller bool) {
	t.Helper()
	client := s.client(t)
	hosts.Eventually(t, ready, "instance "+i.id+" is a ready node", func(ctx context.Context) error {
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
		return nodeReady(n)
	})
}

// awaitWorkload waits until the pod of workersOnly runs and the server reaches it and its kubelet. It
// returns the pod's name, which must not be that of the previous one.
func (s *server) awaitWorkload(t *testing.T, previous string) string {
	t.Helper()
	pod := s.awaitPod(t, "default", "app=web", podUp)
	if pod.Name == previous {
		t.Errorf("pod %s of the terminated instance still exists", pod.Name)
	}
	awaitPage(t, podUp, s.Dial, "http://"+pod.Status.PodIP+":8080/")
	hosts.Eventually(t, soon, "kubectl exec works", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "exec", pod.Name, "--", "true")
		return err
	})
	return pod.Name
}
