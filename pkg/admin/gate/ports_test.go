package gate

import (
	"net"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestGateConnectsToTCPPortsExceptThoseOfMySQL(t *testing.T) {
	t.Parallel()
	meta := metav1.ObjectMeta{Namespace: "shop", Name: "all", Labels: map[string]string{"app": "all"}}
	pod := corev1.Pod{ObjectMeta: meta}
	pod.Spec.Containers = []corev1.Container{{Ports: []corev1.ContainerPort{{Name: "sql", ContainerPort: 3306}}}}
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	service := corev1.Service{ObjectMeta: meta}
	service.Spec = corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer, Selector: meta.Labels}
	service.Spec.Ports = []corev1.ServicePort{
		{Protocol: corev1.ProtocolTCP, Port: 1883},
		{Protocol: corev1.ProtocolUDP, Port: 53},
		{Protocol: corev1.ProtocolTCP, Port: 3306},
		{Protocol: corev1.ProtocolTCP, Port: 13306, TargetPort: intstr.FromInt32(3306)},
		{Protocol: corev1.ProtocolTCP, Port: 23306, TargetPort: intstr.FromString("sql")},
		{Protocol: corev1.ProtocolTCP, Port: 3307, Name: "mariadb"},
	}
	service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}}
	e := observe.Evidence{Scope: observe.ForApplications, Server: true, Now: metav1.Now().Time}
	e.Cluster.Pods = []corev1.Pod{pod}
	e.Cluster.Services = []corev1.Service{service}
	ports := portsOf(e, judge.Of(e).Verdicts)
	if len(ports) != 1 || !slices.Equal(ports[0].addresses, []string{"192.0.2.1:1883"}) {
		t.Errorf("the gate connects to %+v", ports)
	}

	policy := networkingv1.NetworkPolicy{ObjectMeta: meta}
	policy.Spec.PolicyTypes = []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}
	e.Cluster.Policies = []networkingv1.NetworkPolicy{policy}
	if ports := portsOf(e, judge.Of(e).Verdicts); len(ports) > 0 {
		t.Errorf("behind a NetworkPolicy, the gate connects to %+v", ports)
	}
}

func TestOneAddressOfAPortIsEnough(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	const closed = "127.0.0.1:0" // nothing can listen on this port
	ports := []port{{addresses: []string{closed, listener.Addr().String()}}, {addresses: []string{closed}}, {}}
	seen := connectAll(t.Context(), ports)
	if seen[0].Fault != "" || !seen[1].IsDown || seen[2].Fault != "it has no address" {
		t.Errorf("the gate sees %+v", seen)
	}
}
