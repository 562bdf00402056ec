package scenario

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// dnsNodes returns the nodes on which a ready pod of CoreDNS runs.
func (s *Server) dnsNodes(ctx context.Context, t *testing.T) ([]string, error) {
	t.Helper()
	pods, err := s.Client(t).CoreV1().Pods("kube-system").List(ctx, metav1.ListOptions{LabelSelector: "k8s-app=kube-dns"})
	if err != nil {
		return nil, err
	}
	var nodes []string
	for i := range pods.Items {
		p := &pods.Items[i]
		if p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		}) {
			nodes = append(nodes, p.Spec.NodeName)
		}
	}
	slices.Sort(nodes)
	return nodes, nil
}

// AwaitDNSOnTwoNodes waits until CoreDNS runs on two nodes, and not on a lost one.
func (s *Server) AwaitDNSOnTwoNodes(t *testing.T, limit time.Duration, lost string) {
	t.Helper()
	hosts.Eventually(t, limit, "CoreDNS runs on two nodes", func(ctx context.Context) error {
		nodes, err := s.dnsNodes(ctx, t)
		if err == nil && (len(nodes) != 2 || nodes[0] == nodes[1] || slices.Contains(nodes, lost)) {
			err = fmt.Errorf("it runs on %v", nodes)
		}
		return err
	})
}

// AwaitName waits until the cluster DNS resolves a name to an address, or to any if it is empty.
func (s *Server) AwaitName(t *testing.T, limit time.Duration, name, address string) {
	t.Helper()
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return s.Dial(ctx, "tcp", "10.43.0.10:53")
	}}
	hosts.Eventually(t, limit, "the cluster DNS resolves "+name, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		found, err := resolver.LookupHost(ctx, name+".")
		if err == nil && (len(found) == 0 || address != "" && !slices.Contains(found, address)) {
			err = errors.New("it resolves to " + fmt.Sprint(found))
		}
		return err
	})
}
