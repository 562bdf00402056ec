package scenario

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// WebImage is the image of the test application.
const WebImage = "example.test/web:1"

// AppManifest is a Deployment and a Service. Its arguments are the namespace, and the type and port
// of the Service.
const AppManifest = `
apiVersion: v1
kind: Namespace
metadata: {name: %[1]s}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: %[1]s}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: ` + WebImage + `
        imagePullPolicy: Never
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: %[1]s}
spec:
  type: %[2]s
  selector: {app: web}
  ports: [{port: %[3]d, targetPort: 8080}]
`

// PinnedPod is a pod with the test application on one node, with a Service of the same name.
const PinnedPod = `
apiVersion: v1
kind: Pod
metadata: {name: on-%[1]s, namespace: %[2]s, labels: {host: %[1]s}}
spec:
  nodeName: %[1]s
  terminationGracePeriodSeconds: 1
  tolerations: [{operator: Exists}]
  containers:
  - {name: web, image: ` + WebImage + `, imagePullPolicy: Never, readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}}
---
apiVersion: v1
kind: Service
metadata: {name: on-%[1]s, namespace: %[2]s}
spec:
  selector: {host: %[1]s}
  ports: [{port: 80, targetPort: 8080}]
`

// AwaitPage waits until the test application responds at url, over connections made by dial.
func AwaitPage(t *testing.T, limit time.Duration, dial func(context.Context, string, string) (net.Conn, error), url string) {
	t.Helper()
	hosts.Eventually(t, limit, "the application responds at "+url, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		body, err := hosts.Get(ctx, dial, url)
		if err == nil && !strings.HasPrefix(body, "hello from ") {
			return fmt.Errorf("got %q", body)
		}
		return err
	})
}

// CheckConnectivity runs a pod on each host, and connects to each of them from every pod and host:
// by pod IP, cluster IP and name.
func CheckConnectivity(t *testing.T, s *Server, namespace string, all ...*Server) {
	t.Helper()
	var pods []*corev1.Pod
	for _, h := range all {
		s.Apply(t, fmt.Sprintf(PinnedPod, h.Name, namespace))
	}
	for _, h := range all {
		pods = append(pods, s.AwaitPod(t, namespace, "host="+h.Name, PodUp))
	}
	s.AwaitDeployments(t, "kube-system", 1, Ready)
	for i, to := range all {
		service := s.MustKubectl(t, "-n", namespace, "get", "service", "on-"+to.Name, "-o", "jsonpath={.spec.clusterIP}")
		direct, through := "http://"+pods[i].Status.PodIP+":8080/", "http://"+service+"/"
		for _, from := range all {
			AwaitPage(t, Soon, from.Dial, direct)
			AwaitPage(t, Soon, from.Dial, through)
			for _, url := range []string{direct, through, "http://on-" + to.Name + "." + namespace + "/"} {
				hosts.Eventually(t, 2*Soon, "a pod on "+from.Name+" gets "+url, func(ctx context.Context) error {
					out, err := s.Kubectl(ctx, "-n", namespace, "exec", "on-"+from.Name, "--", "web", "get", url)
					if err == nil && !strings.HasPrefix(out, "hello from on-"+to.Name) {
						return fmt.Errorf("got %q", out)
					}
					return err
				})
			}
		}
	}
}
