package network

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

// addressHistory returns the history of this node's pod addresses.
func addressHistory(cfg config.Config) podlink.History {
	return podlink.History{
		File:     filepath.Join(filepath.Dir(cfg.Paths().CNIConf), "addresses.json"),
		Reserved: filepath.Join(ipamDir(cfg), networkName),
	}
}

// recordAddresses adds to the history what the CNI plugin has not seen: the pods of an earlier release,
// of a restored snapshot, or of another node that had the range.
func (n *Network) recordAddresses(ctx context.Context, cidrs []netip.Prefix) error {
	client, err := kubeclient.New(n.in.Kubeconfig)
	if err != nil {
		return err
	}
	history := addressHistory(n.cfg)
	var published []netip.Addr
	err = poll.Forever(ctx, func(ctx context.Context) (err error) {
		published, err = publishedAddresses(ctx, client, n.cfg.Node.Name, !history.Knows(cidrs))
		return err
	})
	if err != nil {
		return fmt.Errorf("list addresses of pods: %w", err)
	}
	err = atomicfile.MkdirAll(filepath.Dir(history.File), 0o755)
	if err == nil {
		err = history.Record(cidrs, published, time.Now())
	}
	if err != nil { // running pods need the network also with a full disk
		log.G(ctx).WithError(err).Warn("failed to record addresses of pods")
	}
	return nil
}

// publishedAddresses returns the addresses that the API has for the pods of a node. For a range that is
// new on the node, it adds all endpoints: a node may not read the pods of the range's last owner.
func publishedAddresses(ctx context.Context, client kubernetes.Interface, node string, newRange bool) ([]netip.Addr, error) {
	onNode := metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("spec.nodeName", node).String()}
	pods, err := client.CoreV1().Pods("").List(ctx, onNode)
	if err != nil {
		return nil, err
	}
	var texts []string
	for _, pod := range pods.Items {
		if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		for _, ip := range pod.Status.PodIPs {
			texts = append(texts, ip.IP)
		}
	}
	if newRange {
		endpoints, err := endpointAddresses(ctx, client)
		if err != nil {
			return nil, err
		}
		texts = append(texts, endpoints...)
	}
	var addresses []netip.Addr
	for _, text := range texts {
		if a, err := netip.ParseAddr(text); err == nil { // an endpoint may be a host name
			addresses = append(addresses, a)
		}
	}
	return addresses, nil
}

func endpointAddresses(ctx context.Context, client kubernetes.Interface) ([]string, error) {
	list, err := client.DiscoveryV1().EndpointSlices("").List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) {
		return nil, nil // a new cluster has not applied the role of nodes yet
	}
	if err != nil {
		return nil, err
	}
	var texts []string
	for _, slice := range list.Items {
		for _, endpoint := range slice.Endpoints {
			texts = append(texts, endpoint.Addresses...)
		}
	}
	return texts, nil
}
