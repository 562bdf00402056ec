package scenario

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// NextVersion is the version that the tests upgrade to: the same source with another version
// number. Main sets it.
var NextVersion string

// BuildNextVersion creates its binary once, and returns its path.
func BuildNextVersion() (string, error) { return Env.Files.NextBinary(context.Background()) }

// Upgradable is a host whose kelp program can be replaced.
type Upgradable struct {
	*Server
	Programs string // a directory that the host has as /opt/fake
}

// BuildFakeKelp builds a program that reports a version of kelp but does not work, and returns its
// path on the host.
func (u Upgradable) BuildFakeKelp(t *testing.T, version, kubernetes string, stamps ...string) string {
	t.Helper()
	ldflags := fmt.Sprintf("-s -w -X 'main.versions=kelp %s\ncommit none\nkubernetes %s\n'", version, kubernetes)
	for _, s := range stamps {
		ldflags += " -X 'main." + s + "'"
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags="+ldflags, "-o", filepath.Join(u.Programs, version), "../cmd/fakekelp")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build fake kelp: %v\n%s", err, out)
	}
	return "/opt/fake/" + version
}

// BootUpgradable boots a host with the current and the next version in /opt/kelp, and starts the
// current one.
func BootUpgradable(t *testing.T, name, command, config string) Upgradable {
	t.Helper()
	return BootUpgradableAs(t, SpecNamed(name), command, config)
}

// BootUpgradableAs is BootUpgradable for any kind of host.
func BootUpgradableAs(t *testing.T, spec hosts.Spec, command, config string) Upgradable {
	t.Helper()
	next, err := BuildNextVersion()
	if err != nil {
		t.Fatal(err)
	}
	u := Upgradable{Programs: t.TempDir()}
	spec.Bind = map[string]string{"/opt/kelp/now": Env.Binary, "/opt/kelp/next": next, "/opt/fake": u.Programs}
	h, err := Env.Lab.Boot(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	u.Server = &Server{h}
	u.StopAfter(t)
	u.MustShell(t, "cp /opt/kelp/now /usr/local/bin/kelp")
	if err := h.InstallKelp(t.Context(), command, config); err != nil {
		t.Fatal(err)
	}
	u.SaveCPU(t, command, config)
	if err := u.CopyIn(t.Context(), Env.Archive, ImagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	u.SetServiceOptions(t, "RestartSec=100ms\n")
	u.MustShell(t, "systemctl enable -q kelp")
	u.MustStartKelp(t)
	return u
}

// SetServiceOptions makes systemd restart kelp when it exits, like the packaged unit, and sets
// further options.
func (u Upgradable) SetServiceOptions(t *testing.T, settings string) {
	t.Helper()
	u.MustWriteFile(t, "/etc/systemd/system/kelp.service.d/test.conf", "[Service]\nRestart=always\n"+settings)
	u.MustShell(t, "systemctl daemon-reload")
}

// Upgrade runs kelp upgrade.
func (s *Server) Upgrade(t *testing.T, args ...string) (hosts.Result, time.Duration) {
	t.Helper()
	began := time.Now()
	r, err := s.Exec(t.Context(), "", append([]string{"kelp", "upgrade"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return r, time.Since(began)
}

// Rollout is the output of kelp upgrade --cluster -o json.
type Rollout struct {
	Metadata struct{ Name string }
	Spec     struct {
		Version, URL string
		Checksums    map[string]string
	}
	Status struct {
		Phase, Message string
		Nodes          []UpgradedNode
	}
}

// UpgradedNode is the state of one node in a Rollout.
type UpgradedNode struct {
	Name, State, Version, Message string
	Started, Ended                time.Time
	Cordoned                      bool
}
