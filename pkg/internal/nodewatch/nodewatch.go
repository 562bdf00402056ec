package nodewatch

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// Until waits until a Node exists and the function enough returns true for it. It retries while the
// API server is unreachable, until ctx is done.
func Until(ctx context.Context, kubeconfig, name string, enough func(*corev1.Node) bool) (*corev1.Node, error) {
	client, err := kubeclient.New(kubeconfig)
	if err != nil {
		return nil, err
	}
	nodes := cache.NewListWatchFromClient(client.CoreV1().RESTClient(), "nodes", "", fields.OneTermEqualSelector("metadata.name", name))
	// UntilWithSync drops the values of ctx, which say to which component the watch belongs.
	return until(ctx, &cache.ListWatch{
		ListWithContextFunc: func(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
			return nodes.ListWithContext(ctx, o)
		},
		WatchFuncWithContext: func(_ context.Context, o metav1.ListOptions) (watch.Interface, error) {
			return nodes.WatchWithContext(ctx, o)
		},
	}, name, enough)
}

func until(ctx context.Context, nodes cache.ListerWatcher, name string, enough func(*corev1.Node) bool) (*corev1.Node, error) {
	var found *corev1.Node
	_, err := watchtools.UntilWithSync(ctx, nodes, &corev1.Node{}, nil, func(event watch.Event) (bool, error) {
		node, ok := event.Object.(*corev1.Node)
		if !ok || event.Type == watch.Deleted || !enough(node) {
			return false, nil
		}
		found = node
		return true, nil
	})
	if err != nil {
		return nil, fmt.Errorf("wait for node %s: %w", name, err)
	}
	return found, nil
}
