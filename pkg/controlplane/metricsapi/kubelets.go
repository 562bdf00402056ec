package metricsapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
	corelisters "k8s.io/client-go/listers/core/v1"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"
	kubelet "k8s.io/kubernetes/pkg/kubelet/client"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

const (
	// maxAge is how long the usage of a node is stored. Kubelets measure every 10 to 30 s.
	maxAge = 10 * time.Second
	// readTimeout limits how long a client waits for a node that has just failed.
	readTimeout = 5 * time.Second
	// maxReads limits concurrent requests to kubelets.
	maxReads = 50
	// maxSummary limits the size of a response, in bytes. A pod takes about 2 KB.
	// Root on a node can send what needs a hundred times as much memory.
	maxSummary = 4 << 20
)

// kubelets returns the usage of nodes. It is safe for concurrent use.
type kubelets struct {
	nodes   corelisters.NodeLister
	read    func(node string) (*usage, error) // returns nil with an error
	recent  *cache.Expiring                   // *usage by node
	reading singleflight.Group                // by node
}

func newKubelets(nodes corelisters.NodeLister, read func(node string) (*usage, error)) *kubelets {
	return &kubelets{nodes: nodes, read: read, recent: cache.NewExpiring()}
}

// usage returns the usage of nodes by name. Nodes that do not respond are missing.
func (k *kubelets) usage(names []string) map[string]*usage {
	var mu sync.Mutex
	found := make(map[string]*usage, len(names))
	var group errgroup.Group
	group.SetLimit(maxReads)
	for _, name := range names {
		group.Go(func() error {
			if u := k.usageOf(name); u != nil {
				mu.Lock()
				defer mu.Unlock()
				found[name] = u
			}
			return nil
		})
	}
	_ = group.Wait() // never fails
	return found
}

// usageOf returns nil if the kubelet of the node does not respond.
func (k *kubelets) usageOf(name string) *usage {
	if stored, ok := k.recent.Get(name); ok {
		return stored.(*usage)
	}
	node, err := k.nodes.Get(name)
	if err != nil || !nodefacts.HasHeartbeat(node) {
		return nil
	}
	result, _, _ := k.reading.Do(name, func() (any, error) {
		u, err := k.read(name)
		if err != nil || u.node != nil { // a kubelet that has just started measures again within a second
			k.recent.Set(name, u, maxAge)
		}
		return u, nil
	})
	return result.(*usage)
}

// connectionsTo returns how to connect to kubelets, like the API server does for logs and exec.
func connectionsTo(nodes corelisters.NodeLister, config kubelet.KubeletClientConfig) (kubelet.ConnectionInfoGetter, error) {
	get := func(_ context.Context, name string, _ metav1.GetOptions) (*corev1.Node, error) {
		return nodes.Get(name)
	}
	return kubelet.NewNodeConnectionInfoGetter(kubelet.NodeGetterFunc(get), config)
}

// read requests the usage of a node from its kubelet.
func read(ctx context.Context, connections kubelet.ConnectionInfoGetter, node string) (*usage, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	to, err := connections.GetConnectionInfo(ctx, types.NodeName(node))
	if err != nil {
		return nil, fmt.Errorf("find kubelet of node %s: %w", node, err)
	}
	address := url.URL{Scheme: to.Scheme, Host: net.JoinHostPort(to.Hostname, to.Port), Path: "/stats/summary", RawQuery: "only_cpu_and_memory=true"}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil, fmt.Errorf("request summary of node %s: %w", node, err)
	}
	// Root on a node must not send the API server to other addresses.
	client := http.Client{Transport: to.Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("request summary of node %s: %w", node, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("request summary of node %s: %s", node, response.Status)
	}
	var summary stats.Summary
	if err := json.NewDecoder(io.LimitReader(response.Body, maxSummary)).Decode(&summary); err != nil {
		return nil, fmt.Errorf("decode summary of node %s: %w", node, err)
	}
	return usageOf(&summary), nil
}
