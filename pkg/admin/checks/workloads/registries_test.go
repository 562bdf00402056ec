package workloads

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestPullsFromRegistriesInTheClusterAreExplained(t *testing.T) {
	t.Parallel()
	const (
		refused = "dial tcp 127.0.0.1:32000: connect: connection refused"
		plain   = "http: server gave HTTP response to HTTPS client"
	)
	var e observe.Evidence
	e.Cluster.Services = []corev1.Service{{Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{NodePort: 32000}}}}}
	p := &corev1.Pod{Status: corev1.PodStatus{HostIP: "192.0.2.1"}}
	for _, c := range []struct{ image, url, err, want string }{
		{"localhost:32000/shop:1", "http://localhost:32000", refused, `mirrors: {"localhost:32000": {endpoint: ["http://192.0.2.1:32000"]}}`},
		{"localhost:5000/shop:1", "http://localhost:5000", refused, "check the network"},
		{"192.0.2.1:32000/shop:1", "https://192.0.2.1:32000", refused, "check the network"},
		{"192.0.2.1:32000/shop:1", "https://192.0.2.1:32000", plain, `mirrors: {"192.0.2.1:32000": {endpoint: ["http://192.0.2.1:32000"]}}`},
		{"shop:1", "https://mirror.example", plain, `mirrors: {"docker.io": {endpoint: ["http://mirror.example"]}}`},
	} {
		message := `failed to do request: Head "` + c.url + `/v2/shop/manifests/1": ` + c.err
		status := corev1.ContainerStatus{Image: c.image, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Message: message}}}
		if _, next := pullCause(e, p, status); !strings.Contains(next[0], c.want) {
			t.Errorf("%s, %s: got %q, want %q", c.image, c.err, next[0], c.want)
		}
	}
}
