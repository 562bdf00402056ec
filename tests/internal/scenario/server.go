package scenario

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Server is a host with kelp installed.
type Server struct {
	*hosts.Host
}

// SpecNamed returns the specification of a host that has only a name.
func SpecNamed(name string) hosts.Spec { return hosts.Spec{Name: name} }

// Boot boots a host with kelp installed as a server, but not started.
func Boot(ctx context.Context, spec hosts.Spec, config string) (*Server, error) {
	return bootAs(ctx, spec, "server", config)
}

func bootAs(ctx context.Context, spec hosts.Spec, command, config string) (*Server, error) {
	spec.Bind = map[string]string{hosts.KelpPath: Env.Binary}
	h, err := Env.Lab.Boot(ctx, spec)
	if err != nil {
		return nil, err
	}
	return &Server{h}, h.InstallKelp(ctx, command, config)
}

// OwnServer boots a host for one test, with kelp installed as a server, but not started.
func OwnServer(t *testing.T, spec hosts.Spec, config string) *Server {
	t.Helper()
	return OwnHost(t, spec, "server", config)
}

// WithGateway is a configuration for scenarios that need the gateway.
const WithGateway = "gateway: {accessLog: true}\n"

// SaveCPU changes two defaults on the host of a scenario, because CPU time limits the speed of the
// tests. The shared server, the installed hosts and the virtual machine keep them.
//
// kelp collects garbage less often. A server that creates a cluster has no gateway, unless its
// configuration has settings for it.
func (s *Server) SaveCPU(t *testing.T, command, config string) {
	t.Helper()
	s.MustWriteFile(t, "/etc/kelp/kelp.env", "GOGC=300\n")
	if command == "server" && !strings.Contains(config, "server: ") && !strings.Contains(config, "gateway: ") {
		s.MustWriteFile(t, "/etc/kelp/config.yaml.d/test.yaml", "disable+: [gateway]\n")
	}
}

// OwnHost is like OwnServer for the command server or agent.
func OwnHost(t *testing.T, spec hosts.Spec, command, config string) *Server {
	t.Helper()
	s, err := bootAs(t.Context(), spec, command, config)
	if s != nil {
		s.StopAfter(t)
	}
	if err != nil {
		t.Fatal(err)
	}
	s.SaveCPU(t, command, config)
	if err := s.CopyIn(t.Context(), Env.Archive, ImagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	return s
}

// BareHost boots a host without kelp.
func BareHost(t *testing.T, name string) *Server {
	t.Helper()
	h, err := Env.Lab.Boot(t.Context(), SpecNamed(name))
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{h}
	s.StopAfter(t)
	// The lab creates these directories.
	s.MustShell(t, "rmdir /etc/kelp /etc/cni /opt/cni /var/lib/cni /var/log/pods /var/log/containers")
	return s
}

// StopAfter stops the host at the end of the test, and prints its state if the test failed.
func (s *Server) StopAfter(t *testing.T) {
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		if err := s.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	s.dumpOnFailure(t)
}

// Destroy stops hosts permanently.
func Destroy(t *testing.T, all ...*Server) {
	t.Helper()
	for _, s := range all {
		if err := s.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
