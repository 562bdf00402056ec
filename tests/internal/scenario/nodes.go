package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Node returns the only node of the cluster.
func (s *Server) Node(t *testing.T) *corev1.Node {
	t.Helper()
	client := s.Client(t)
	var nodes *corev1.NodeList
	hosts.Eventually(t, Soon, "list nodes", func(ctx context.Context) (err error) {
		nodes, err = client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		return err
	})
	if len(nodes.Items) != 1 {
		t.Fatalf("the cluster has %d nodes, want 1: %v", len(nodes.Items), nodes.Items)
	}
	return &nodes.Items[0]
}

// NodeReady returns an error unless the node is ready.
func NodeReady(node *corev1.Node) error {
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			return nil
		} else if c.Type == corev1.NodeReady {
			return fmt.Errorf("node is not ready: %s: %s", c.Reason, c.Message)
		}
	}
	return errors.New("node has no Ready condition")
}

// AwaitNode waits until a node is ready.
func (s *Server) AwaitNode(t *testing.T, name string, limit time.Duration) *corev1.Node {
	t.Helper()
	var node *corev1.Node
	hosts.Eventually(t, limit, "node "+name+" is ready", func(ctx context.Context) (err error) {
		if node, err = s.Client(t).CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}); err == nil {
			err = NodeReady(node)
		}
		return err
	})
	return node
}

// AwaitLabelAndTaint waits until the node has this label and taint, or none if they are "".
func (s *Server) AwaitLabelAndTaint(t *testing.T, label, taint string) {
	t.Helper()
	client := s.Client(t)
	hosts.Eventually(t, Soon, fmt.Sprintf("the node has the label %q and the taint %q", label, taint), func(ctx context.Context) error {
		nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil || len(nodes.Items) != 1 {
			return fmt.Errorf("list nodes: %v, %w", nodes, err)
		}
		node := nodes.Items[0]
		var taints []string
		for _, x := range node.Spec.Taints {
			if !strings.HasPrefix(x.Key, corev1.LabelNamespaceSuffixNode) && !strings.HasPrefix(x.Key, "node.kubernetes.io/") {
				taints = append(taints, x.ToString())
			}
		}
		if got := node.Labels["example.test/live"]; got != label || strings.Join(taints, " ") != taint {
			return fmt.Errorf("it has %q and %q", got, taints)
		}
		return nil
	})
}

// AwaitUncordoned waits until no node is cordoned.
func (s *Server) AwaitUncordoned(t *testing.T) {
	t.Helper()
	hosts.Eventually(t, Soon, "no node is cordoned", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "nodes", "-o", "jsonpath={.items[*].spec.unschedulable}")
		if err == nil && strings.TrimSpace(out) != "" {
			err = errors.New("nodes are unschedulable: " + out)
		}
		return err
	})
}
