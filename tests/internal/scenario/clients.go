package scenario

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// RESTConfig returns the administrator's configuration, with connections from inside the host.
func (s *Server) RESTConfig(t *testing.T) *rest.Config {
	t.Helper()
	text, err := s.ReadFile(t.Context(), Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.RESTConfigFromKubeConfig([]byte(text))
	if err != nil {
		t.Fatalf("parse the administrator's kubeconfig: %v", err)
	}
	config.Dial = s.Dial
	config.QPS = -1
	return config
}

// Client returns a client with the administrator's credentials.
func (s *Server) Client(t *testing.T) kubernetes.Interface {
	t.Helper()
	client, err := kubernetes.NewForConfig(s.RESTConfig(t))
	if err != nil {
		t.Fatalf("create client: %v", err)
	}
	return client
}

// ClientThrough returns a client that connects through the load balancer of an agent.
func (s *Server) ClientThrough(t *testing.T, agent *Server) kubernetes.Interface {
	t.Helper()
	cfg := rest.CopyConfig(s.RESTConfig(t))
	cfg.Host, cfg.Dial = "https://127.0.0.1:6444", agent.Dial
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// CurlAPI sends a request to the API port with these curl arguments, and returns the status and the
// body.
func (s *Server) CurlAPI(t *testing.T, path, args string) (code, body string) {
	t.Helper()
	out := s.MustShell(t, fmt.Sprintf("curl -sk --max-time 60 %s -w '\\n%%{http_code}' 'https://127.0.0.1:6443%s'", args, path))
	i := strings.LastIndex(out, "\n")
	return out[i+1:], out[:max(i, 0)]
}
