package machines

import (
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/node/labels"
)

func TestDemoteRemovesOnlyWhatMarksAServer(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	s := &ServerNodes{
		documents: state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }, Server: "one"}),
		client: fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{
			Name: "two", Labels: map[string]string{labels.ControlPlane: "", "disk": "ssd"}, Finalizers: []string{memberFinalizer, "example.test/own"},
		}}),
	}
	if err := registry.Register(t.Context(), s.documents, registry.Request{Name: "two", Role: registry.Server, Key: "key"}, time.Now()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"two", "two", "unknown"} { // the leader may repeat it
		if err := s.Demote(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	n, err := s.client.CoreV1().Nodes().Get(t.Context(), "two", metav1.GetOptions{})
	if err != nil || len(n.Labels) != 1 || n.Labels["disk"] != "ssd" || !slices.Equal(n.Finalizers, []string{"example.test/own"}) {
		t.Errorf("the Node is %v, %v", n, err)
	}
	if m, err := registry.Get(t.Context(), s.documents, "two"); err != nil || m.Role != registry.Agent || !m.AcceptsKey("key") {
		t.Errorf("the record is %+v, %v", m, err)
	}
}

func TestOnlyVoterAsksTheLearnersWhetherItHasLeft(t *testing.T) {
	t.Parallel()
	one, two := voters.Member{ID: 1, URLs: []string{"one"}}, voters.Member{ID: 2, URLs: []string{"two"}}
	learner := voters.Member{ID: 3, Learner: true, URLs: []string{"learner"}}
	for want, members := range map[string][]voters.Member{"learner": {one, learner}, "two": {one, two, learner}} {
		if got := remainingURLs(members, one); !slices.Equal(got, []string{want}) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
