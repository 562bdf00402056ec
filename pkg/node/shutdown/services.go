package shutdown

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/record"
	nodeutil "k8s.io/kubernetes/pkg/controller/util/node"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// settleTime is how long other nodes get to apply the EndpointSlices, and open requests to finish.
	// kube-proxy writes its rules once a second at most.
	settleTime = 3 * time.Second
	// ofSelectors selects the EndpointSlices that follow the readiness of pods.
	ofSelectors = discoveryv1.LabelManagedBy + "=endpointslice-controller.k8s.io"
)

// leaveServices marks the pods of a node as not ready, and waits until they get no more requests.
func leaveServices(ctx context.Context, client kubernetes.Interface, node string) error {
	err := poll.Forever(ctx, func(ctx context.Context) error {
		pods, err := podsOf(ctx, client, node)
		if err != nil {
			return err
		}
		if err := nodeutil.MarkPodsNotReady(ctx, client, &record.FakeRecorder{}, pods, node); err != nil {
			return fmt.Errorf("mark pods as not ready: %w", err)
		}
		return checkNoEndpoints(ctx, client, node, pods)
	})
	poll.Pause(ctx, settleTime)
	return err
}

func checkNoEndpoints(ctx context.Context, client kubernetes.Interface, node string, pods []*corev1.Pod) error {
	namespaces := sets.New[string]()
	for _, pod := range pods {
		namespaces.Insert(pod.Namespace)
	}
	// The condition Ready stays true with publishNotReadyAddresses.
	serves := func(e discoveryv1.Endpoint) bool {
		return ptr.Deref(e.NodeName, "") == node && ptr.Deref(e.Conditions.Serving, true)
	}
	for namespace := range namespaces {
		list, err := client.DiscoveryV1().EndpointSlices(namespace).List(ctx, metav1.ListOptions{LabelSelector: ofSelectors})
		if err != nil {
			return fmt.Errorf("list EndpointSlices: %w", err)
		}
		for _, s := range list.Items {
			if slices.ContainsFunc(s.Endpoints, serves) {
				return fmt.Errorf("EndpointSlice %s/%s still has a pod of this node", namespace, s.Name)
			}
		}
	}
	return nil
}

func podsOf(ctx context.Context, client kubernetes.Interface, node string) ([]*corev1.Pod, error) {
	list, err := client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	var pods []*corev1.Pod
	for _, pod := range list.Items {
		pods = append(pods, &pod)
	}
	return pods, nil
}
