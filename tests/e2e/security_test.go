//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// listeners are the TCP ports that a server may open.
var listeners = []struct {
	port     string
	loopback bool
}{
	{"6443", false},  // the API
	{"10250", false}, // the kubelet
	{"10248", true},  // health of the kubelet
	{"10249", true},  // metrics of kube-proxy
	{"10256", false}, // health of kube-proxy, for load balancers
	{"10257", true},  // the controller-manager
	{"10259", true},  // the scheduler
	{"6444", true},   // the API server behind the API port
}

func TestNoUnexpectedPorts(t *testing.T) {
	s := scenario.SharedServer(t)
	// kube-proxy serves the health check of the gateway's Service for load balancers.
	health := s.MustKubectl(t, "-n", "kelp-gateway", "get", "service", "gateway", "-o", "jsonpath={.spec.healthCheckNodePort}")
	for _, line := range strings.Split(s.MustShell(t, "ss -ltnpH"), "\n") {
		fields := strings.Fields(line)
		if len(fields) < 4 || !strings.Contains(line, "kelp") {
			continue
		}
		host, port, err := net.SplitHostPort(fields[3])
		if err != nil {
			t.Fatalf("read %q: %v", line, err)
		}
		ip := net.ParseIP(strings.Split(strings.Trim(host, "[]"), "%")[0])
		onLoopback := ip != nil && ip.IsLoopback()
		known := slices.IndexFunc(listeners, func(l struct {
			port     string
			loopback bool
		}) bool {
			return l.port == port && (onLoopback || !l.loopback)
		})
		if known < 0 && !onLoopback && port != health {
			t.Errorf("an unexpected port is open to other machines: %s", line)
		}
	}
	if udp := s.MustShell(t, `sockets=$(ss -lunpH); printf %s "$sockets" | grep kelp || test $? = 1`); udp != "" {
		t.Errorf("kelp opened UDP ports: %s", udp)
	}
}

// httpStatus sends an anonymous request from a host and returns the status, or 000 without a
// response.
func httpStatus(t *testing.T, s *scenario.Server, url string) string {
	t.Helper()
	r, err := s.Exec(t.Context(), "", "curl", "-sk", "--max-time", "60", "-o", "/dev/null", "-w", "%{http_code}", url)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(r.Stdout)
}

// Without credentials, clients can only read health checks and the CA.
func TestAnonymousClientsAreRejected(t *testing.T) {
	s := scenario.SharedServer(t)
	client, err := scenario.Boot(t.Context(), scenario.SpecNamed("client"), "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := client.Stop(scenario.ContextOf(t)); err != nil {
			t.Error(err)
		}
	})
	rejected := []string{"401", "403"}
	for _, path := range []string{
		"/", "/api", "/api/v1/nodes", "/api/v1/secrets", "/apis", "/metrics", "/debug/pprof/", "/logs/", "/openapi/v2",
		"/v1-kelp/", "/v1-kelp/bootstrap", "/v1-kelp/../api/v1/secrets", "/api/v1/nodes/" + s.Name + "/proxy/pods",
	} {
		if got := httpStatus(t, client, "https://"+s.Address+":6443"+path); !slices.Contains(append(rejected, "404"), got) {
			t.Errorf("GET %s returned status %s, want 401, 403 or 404", path, got)
		}
	}
	for _, path := range []string{"/livez", "/readyz", "/ping", "/cacerts"} {
		client.AwaitOutput(t, "curl -sk -o /dev/null -w '%{http_code}' https://"+s.Address+":6443"+path, "200")
	}
	for _, path := range []string{"/pods", "/metrics", "/exec/x/y/z", "/configz", "/logs/", "/debug/pprof/"} {
		if got := httpStatus(t, client, "https://"+s.Address+":10250"+path); !slices.Contains(rejected, got) {
			t.Errorf("GET %s of the kubelet returned status %s, want 401 or 403", path, got)
		}
	}
	for _, port := range []int{10248, 10249, 10255, 10257, 10259, 2379, 2380, 6444, 6060} {
		if conn, err := client.Dial(t.Context(), "tcp", fmt.Sprintf("%s:%d", s.Address, port)); err == nil {
			_ = conn.Close()
			t.Errorf("port %d is open to other machines", port)
		}
	}
	for _, port := range []string{"10257", "10259"} {
		if got := httpStatus(t, s, "https://127.0.0.1:"+port+"/metrics"); !slices.Contains(rejected, got) {
			t.Errorf("GET /metrics on port %s returned status %s, want 401 or 403", port, got)
		}
	}
}

func TestRequestedServerNameDoesNotChangeCertificate(t *testing.T) {
	s := scenario.SharedServer(t)
	certificate := func(name string) string {
		return s.MustShell(t, "openssl s_client -connect 127.0.0.1:6443 -servername "+name+" </dev/null 2>/dev/null | openssl x509 -noout -fingerprint -ext subjectAltName")
	}
	before := certificate("localhost")
	if after := certificate("evil.example"); after != before || strings.Contains(after, "evil") {
		t.Errorf("the certificate was %s and is %s", before, after)
	}
	s.MustShell(t, "curl -sk -H 'Host: evil.example' https://127.0.0.1:6443/ping")
	if after := certificate("localhost"); after != before {
		t.Errorf("the certificate was %s and is %s", before, after)
	}
}

func TestOnlyRootCanAccessKeysAndSockets(t *testing.T) {
	s := scenario.SharedServer(t)
	for _, line := range strings.Split(s.MustShell(t, `grep -rlsE 'PRIVATE KEY|client-key-data' /etc/kelp /var/lib/kelp --include='*.key' --include='*.yaml' --include='*.kubeconfig' --include='*.pem' --include='*.crt' | xargs stat -c '%a %U:%G %n'`), "\n") {
		if !strings.HasPrefix(line, "600 root:root ") {
			t.Errorf("other users can access a private key: %s", line)
		}
	}
	for _, line := range strings.Split(s.MustShell(t, `stat -c '%a %U %n' /var/lib/kelp/server/tls /var/lib/kelp/server/token`), "\n") {
		if !strings.HasPrefix(line, "700 root ") && !strings.HasPrefix(line, "600 root ") {
			t.Errorf("other users can access %s", line)
		}
	}
	sockets := strings.Fields(s.MustShell(t, "find /run/kelp -type s"))
	if len(sockets) < 3 {
		t.Fatalf("want at least the sockets of the datastore, containerd and kelp status, got %v", sockets)
	}
	for _, socket := range sockets {
		r, err := s.Exec(t.Context(), "", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "socat", "-u", "OPEN:/dev/null", "UNIX-CONNECT:"+socket)
		if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "Permission denied") {
			t.Errorf("another user can connect to %s: %+v, %v", socket, r, err)
		}
	}
}
