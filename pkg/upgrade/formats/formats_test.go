package formats

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/node/labels"
)

// looksForNamespacesToLabel starts the server, whose migration must not be complete afterwards.
func (c *cluster) looksForNamespacesToLabel(t *testing.T) bool {
	t.Helper()
	if c.api != nil {
		c.api.ClearActions()
	}
	if done, err := c.start(t); done || err != nil {
		t.Fatalf("complete %t, %v", done, err)
	}
	return slices.ContainsFunc(c.api.Actions(), func(a clienttesting.Action) bool { return a.Matches("list", "namespaces") })
}

func TestNamespacesAreLabelledUntilAServerHasConfirmed(t *testing.T) {
	t.Parallel()
	c := openCluster(t, 7)
	for range 2 {
		if !c.looksForNamespacesToLabel(t) {
			t.Fatal("no namespace is labelled before the confirmation")
		}
	}
	must(t, c.api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "old", Labels: map[string]string{labels.ControlPlane: ""}}}))
	c.confirm(t, 7)
	c.looksForNamespacesToLabel(t) // this start records the confirmation
	if c.looksForNamespacesToLabel(t) {
		t.Error("a removed label would return while another server has yet to be upgraded")
	}
}

func TestNoNamespaceIsLabelledAgainstADefaultLevel(t *testing.T) {
	t.Parallel()
	c := openCluster(t, 7)
	c.HasPodSecurityDefault = func() (bool, error) { return true, nil }
	if c.looksForNamespacesToLabel(t) {
		t.Error("a label would lift the level that the user has set")
	}
}
