package network

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/flannel-io/flannel/pkg/lease"
	"github.com/flannel-io/flannel/pkg/subnet"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/internal/nodecache"
)

// leasedNode is a Node as flannel annotates it. The version must differ after each change.
func leasedNode(name, cidr, publicIP, version string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: version, Annotations: map[string]string{
			annotationPrefix + "/kube-subnet-manager": "true", annotationPrefix + "/public-ip": publicIP,
			annotationPrefix + "/backend-type": "vxlan", annotationPrefix + "/backend-data": `{"VNI":1,"VtepMAC":"02:00:00:00:00:02"}`,
		}},
		Spec: corev1.NodeSpec{PodCIDR: cidr, PodCIDRs: []string{cidr, "fd42:0:0:1::/64"}},
	}
}

func TestLeasesFollowNodes(t *testing.T) {
	t.Parallel()
	foreign := leasedNode("foreign", "10.42.9.0/24", "192.0.2.9", "1") // such as a node of another CNI plugin
	delete(foreign.Annotations, annotationPrefix+"/kube-subnet-manager")
	client := fake.NewClientset(leasedNode("a", "10.42.1.0/24", "192.0.2.1", "1"), foreign)
	m := &nodeLeases{conf: &subnet.Config{EnableIPv4: true}, nodes: nodecache.New(func() (kubernetes.Interface, error) { return client, nil })}
	ctx, stop := context.WithCancel(t.Context())
	receiver := make(chan []lease.LeaseWatchResult)
	var watching sync.WaitGroup
	watching.Go(func() { _ = m.WatchLeases(ctx, receiver) })
	want := func(text string) {
		t.Helper()
		select {
		case results := <-receiver:
			e := results[0].Events[0]
			if got := fmt.Sprintf("%v %s via %s", e.Type == lease.EventAdded, e.Lease.Subnet, e.Lease.Attrs.PublicIP); got != text {
				t.Errorf("got %q, want %q", got, text)
			}
			if len(e.Lease.Attrs.BackendData) == 0 || e.Lease.Attrs.BackendType != "vxlan" || !e.Lease.EnableIPv4 || !e.Lease.IPv6Subnet.Empty() {
				t.Errorf("the lease is incomplete: %+v", e.Lease)
			}
		case <-time.After(time.Minute):
			t.Fatalf("no event, want %q", text)
		}
	}
	nodes := client.CoreV1().Nodes()
	update := func(n *corev1.Node) {
		t.Helper()
		if _, err := nodes.Update(ctx, n, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	want("true 10.42.1.0/24 via 192.0.2.1")
	heartbeat := leasedNode("a", "10.42.1.0/24", "192.0.2.1", "2")
	heartbeat.Labels = map[string]string{"other": ""}
	update(heartbeat) // no event
	update(leasedNode("a", "10.42.1.0/24", "192.0.2.2", "3"))
	want("true 10.42.1.0/24 via 192.0.2.2")
	if err := nodes.Delete(ctx, "a", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	want("false 10.42.1.0/24 via 192.0.2.2")
	stop()
	if _, open := <-receiver; open {
		t.Error("there are events after the end")
	}
	watching.Wait()
}
