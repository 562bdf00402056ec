package scenario

import (
	"fmt"
	"testing"
)

// PortPod is a pod that needs the optional CNI plugins. Its port is also its bandwidth limit, in kbit/s.
type PortPod struct {
	server *Server
	name   string
	port   int
}

const portPodManifest = `apiVersion: v1
kind: Pod
metadata:
  name: %s
  annotations: {kubernetes.io/ingress-bandwidth: %dk, kubernetes.io/egress-bandwidth: %[2]dk}
spec:
  nodeName: %s
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: kelp.local/busybox:v1.35.0
    command: [sh, -c, "hostname >/index.html; exec httpd -f -p 8080"]
    ports: [{containerPort: 8080, hostPort: %[2]d}]
`

// StartPortPod starts a pod with a host port and bandwidth limits on the server, and checks both.
func (s *Server) StartPortPod(t *testing.T, name string, port int) PortPod {
	t.Helper()
	s.AwaitOutput(t, "kelp kubectl get serviceaccount default -o name", "serviceaccount/default")
	s.Apply(t, fmt.Sprintf(portPodManifest, name, port, s.Name))
	p := PortPod{server: s, name: name, port: port}
	p.Check(t)
	return p
}

// Check waits for the page on the host port, and for the kernel's limits of both directions.
func (p PortPod) Check(t *testing.T) {
	t.Helper()
	p.server.AwaitOutputWithin(t, Ready, fmt.Sprintf("curl -sSf -m 5 http://%s:%d/", p.server.Address, p.port), p.name)
	p.awaitLimits(t, "2")
}

// Delete deletes the pod, and waits until its rules and limits are gone.
func (p PortPod) Delete(t *testing.T) {
	t.Helper()
	p.server.MustKubectl(t, "delete", "pod", p.name, "--timeout=2m")
	p.server.AwaitOutput(t, fmt.Sprintf(`rules=$(nft list table ip cni_hostport); echo "$rules" | grep 'dport %d' | wc -l`, p.port), "0")
	p.awaitLimits(t, "0")
}

func (p PortPod) awaitLimits(t *testing.T, count string) {
	t.Helper()
	p.server.AwaitOutput(t, fmt.Sprintf("tc qdisc | grep 'rate %dKbit' | wc -l", p.port), count)
}
