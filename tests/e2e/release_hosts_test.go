//go:build e2e && release

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// release is an earlier release of kelp, or this build.
type release struct {
	format int
	commit string // "" for this build
}

// lastRelease is the only release from which a cluster is upgraded node by node.
var lastRelease = release{format: 7, commit: "da8414d7"}

// Paths of the binaries on a host.
const (
	oldKelp = "/opt/old/kelp"
	newKelp = "/opt/new/kelp"
)

// build builds the release unless that was done before, and returns the path of its binary.
func (r release) build(t *testing.T) string {
	t.Helper()
	if r.commit == "" {
		return scenario.Env.Binary
	}
	build := exec.CommandContext(t.Context(), "../../scripts/release", r.commit)
	build.Stderr = os.Stderr
	dir, err := build.Output()
	if err != nil {
		t.Fatalf("build release %s: %v", r.commit, err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), "bin", "kelp")
}

// boot boots a host on which the release is installed, but not started.
func (r release) boot(t *testing.T, name, command, config string) *scenario.Server {
	t.Helper()
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: name, Bind: map[string]string{oldKelp: r.build(t), newKelp: scenario.Env.Binary}})
	if err != nil {
		t.Fatal(err)
	}
	s := &scenario.Server{Host: h}
	s.StopAfter(t)
	s.MustShell(t, "cp "+oldKelp+" "+hosts.KelpPath)
	if err := h.InstallKelp(t.Context(), command, config); err != nil {
		t.Fatal(err)
	}
	if err := s.CopyIn(t.Context(), scenario.Env.Archive, scenario.ImagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	s.MustWriteFile(t, "/etc/kelp/kelp.env", "GOGC=300\n")
	scenario.Upgradable{Server: s}.SetServiceOptions(t, "RestartSec=100ms\n")
	return s
}

// bootWithBtrfs is like boot, with the volumes on btrfs, which standby copies need.
func (r release) bootWithBtrfs(t *testing.T, name, command, config string) *scenario.Server {
	t.Helper()
	s := r.boot(t, name, command, config)
	s.MustMountBtrfs(t)
	return s
}

// versionOf returns the version of a binary on a host.
func versionOf(t *testing.T, s *scenario.Server, binary string) string {
	t.Helper()
	return strings.Fields(s.MustShell(t, binary+" --version"))[1]
}

// checkRunning checks that all machines are ready with the version of a binary.
func checkRunning(t *testing.T, binary string, machines ...*scenario.Server) {
	t.Helper()
	for _, s := range machines {
		if got, want := s.Version(t), versionOf(t, s, binary); got != want {
			t.Fatalf("%s runs kelp %s, want %s", s.Name, got, want)
		}
	}
}

// killAll stops kelp and its pods with the script of the installed version.
func killAll(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.MustShell(t, "dir=$(mktemp -d); kelp packaging $dir; sh $dir/kelp-killall.sh")
}

// replaceKelp stops kelp and replaces its binary, as a package does.
func replaceKelp(t *testing.T, s *scenario.Server, with string) {
	t.Helper()
	s.MustStopKelp(t)
	s.MustShell(t, "cp --remove-destination "+with+" "+hosts.KelpPath)
}

const oldManifest = `
apiVersion: v1
kind: ConfigMap
metadata: {name: app, namespace: default}
data: {key: applied}
`

// oldData is what a test has stored with an earlier release.
type oldData struct {
	token    string // created with kelp token create
	snapshot string // its path on the server
	ca       string // the server CA, after a rotation
	nodes    []*scenario.Server
}

// storeObjects stores a Secret, a token and a manifest, and rotates the keys of the Secrets and the CAs.
func storeObjects(t *testing.T, s *scenario.Server) (token string) {
	t.Helper()
	s.MustKubectl(t, "create", "secret", "generic", "precious", "--from-literal=password=swordfish")
	s.MustShell(t, "kelp secrets-encrypt rotate; kelp certificate rotate-ca")
	token = s.MustShell(t, "kelp token create --ttl=0 --description=kept")
	s.MustWriteFile(t, scenario.ManifestsDir+"/app.yaml", oldManifest)
	s.AwaitValue(t, scenario.Soon, "app", "applied")
	return token
}

// storeOldData stores data of each kind, with pods and volumes on some nodes.
func storeOldData(t *testing.T, s *scenario.Server, nodes ...*scenario.Server) oldData {
	t.Helper()
	d := oldData{token: storeObjects(t, s), nodes: nodes}
	s.MakeNamespace(t, "old")
	for _, n := range nodes {
		s.Apply(t, fmt.Sprintf(scenario.PodWithVolumeOnNode, n.Name, "old"))
	}
	scenario.CheckConnectivity(t, s, "old", nodes...)
	for _, n := range nodes {
		s.AwaitPod(t, "old", "app=user-"+n.Name, scenario.PodUp)
		s.MustKubectl(t, "-n", "old", "exec", "user-"+n.Name, "--", "sh", "-c", "echo precious >/data/file")
	}
	d.ca = serverCAOf(t, s)
	d.snapshot = s.SaveSnapshot(t, "old")
	return d
}

func serverCAOf(t *testing.T, s *scenario.Server) string {
	t.Helper()
	return s.MustShell(t, "cat "+scenario.TLSDir+"server-ca.crt")
}

// checkObjects checks the data that a snapshot contains.
func (d oldData) checkObjects(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.AwaitOutput(t, "kelp kubectl get secret precious -o jsonpath={.data.password} | base64 -d", "swordfish")
	s.AwaitOutput(t, "kelp token list | grep -c kept", "1")
	s.AwaitValue(t, scenario.Soon, "app", "applied")
	if ca := serverCAOf(t, s); ca != d.ca {
		t.Errorf("%s has another server CA than before:\n%s", s.Name, ca)
	}
}

// check checks all data, and that old and new pods reach each other.
func (d oldData) check(t *testing.T, s *scenario.Server, namespace string) {
	t.Helper()
	d.checkObjects(t, s)
	s.MakeNamespace(t, namespace)
	scenario.CheckConnectivity(t, s, namespace, d.nodes...)
	for _, n := range d.nodes {
		s.AwaitOutput(t, "kelp kubectl -n old exec user-"+n.Name+" -- cat /data/file", "precious")
		s.AwaitOutput(t, "kelp kubectl -n "+namespace+" exec on-"+n.Name+" -- web get http://on-"+n.Name+".old/ | grep -c 'hello from'", "1")
	}
	awaitManifestsApplied(t, s)
}

func awaitManifestsApplied(t *testing.T, s *scenario.Server) {
	t.Helper()
	const addons = "kelp kubectl -n kube-system get addons --no-headers -o custom-columns=:status.state,:metadata.name"
	const states = addons + " | grep -v ' " + formatstest.OrphanedClaim + "[.]' | cut -d' ' -f1 | sort -u" // a fixture has lost that manifest
	s.AwaitOutputWithin(t, scenario.Ready, states, "Applied")
}

// awaitMigrated waits until the cluster state and the data directory of a server have this version's format.
func awaitMigrated(t *testing.T, s *scenario.Server) {
	t.Helper()
	awaitFormat(t, s, datadir.Current)
	const message = "kelp status --components | grep ^migrations-api | grep -o 'format [0-9]*'"
	s.AwaitOutputWithin(t, scenario.Ready, message, fmt.Sprint("format ", datadir.Current))
}

// awaitFormat waits until the data directory has a format.
func awaitFormat(t *testing.T, s *scenario.Server, format int) {
	t.Helper()
	s.AwaitOutput(t, `sed -n 's/.*"format": *\([0-9]*\).*/\1/p' `+scenario.DataDir+"/format.json", fmt.Sprint(format))
}

// logged returns a condition that holds when kelp has logged a message.
func logged(s *scenario.Server, message string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := s.Run(ctx, "journalctl", "--unit=kelp", "--quiet", "--grep="+message)
		return err
	}
}
