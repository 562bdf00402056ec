package scenario

import (
	"context"
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// MakeNamespace creates a namespace and waits until pods can be created in it.
func (s *Server) MakeNamespace(t *testing.T, name string) {
	t.Helper()
	s.MustKubectl(t, "create", "namespace", name)
	hosts.Eventually(t, Soon, "namespace "+name+" has its service account", func(ctx context.Context) error {
		_, err := s.Client(t).CoreV1().ServiceAccounts(name).Get(ctx, "default", metav1.GetOptions{})
		return err
	})
}

// Namespace is like MakeNamespace, and deletes the namespace at the end of the test.
func (s *Server) Namespace(t *testing.T, name string) string {
	t.Helper()
	s.MakeNamespace(t, name)
	t.Cleanup(func() {
		if err := hosts.Until(ContextOf(t), Ready, func(ctx context.Context) error {
			_, err := s.Kubectl(ctx, "delete", "namespace", name, "--ignore-not-found", "--wait=false")
			return err
		}); err != nil {
			t.Error(err)
		}
	})
	return name
}

// ConfigMap returns the manifest of a ConfigMap in the namespace default.
func ConfigMap(name, value string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: default}\ndata: {key: %q}\n---\n", name, value)
}

// AwaitValue waits until a ConfigMap has a value, or does not exist if want is "".
func (s *Server) AwaitValue(t *testing.T, limit time.Duration, name, want string) {
	t.Helper()
	hosts.Eventually(t, limit, fmt.Sprintf("ConfigMap %s has the value %q", name, want), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "configmap", name, "--ignore-not-found", "-o", "jsonpath={.data.key}")
		if err == nil && out != want {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// HasConfigMap reports whether a ConfigMap exists in the namespace default. It waits until the API
// server of this machine responds.
func (s *Server) HasConfigMap(t *testing.T, name string) bool {
	t.Helper()
	var out string
	hosts.Eventually(t, Ready, "get ConfigMap "+name+" from "+s.Name, func(ctx context.Context) (err error) {
		out, err = s.Kubectl(ctx, "get", "configmap", name, "--ignore-not-found")
		return err
	})
	return out != ""
}

// AwaitEvent waits until an event about an object contains a text, in any case.
func (s *Server) AwaitEvent(t *testing.T, namespace, object, substring string) {
	t.Helper()
	hosts.Eventually(t, Soon, fmt.Sprintf("an event about %s contains %q", object, substring), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", namespace, "get", "events", "--field-selector=involvedObject.name="+object, "-o", `jsonpath={range .items[*]}{.type} {.reason}: {.message}{"\n"}{end}`)
		if err == nil && !ContainsFold(out, substring) {
			return fmt.Errorf("the events are %q", out)
		}
		return err
	})
}
