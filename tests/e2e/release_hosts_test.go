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
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// release is an earlier release of kelp.
type release struct {
	format int
	commit string
}

var releases = []release{
	{1, "8f89735"},
	{2, "4218dfd"},
	{3, "65a0f96"},
	{4, "6e60a73"},
	{5, "3cfd3c8"},
	{6, "25cc76f"},
}

// eachRelease runs a subtest for each release. Its name is the commit, so -run=TestRelease/COMMIT
// builds and tests only that release.
func eachRelease(t *testing.T, test func(*testing.T, release)) { eachReleaseSince(t, 1, test) }

// eachReleaseSince is like eachRelease, without the releases before a format.
func eachReleaseSince(t *testing.T, format int, test func(*testing.T, release)) {
	for _, r := range releases {
		if r.format >= format {
			t.Run(r.commit, func(t *testing.T) { test(t, r) })
		}
	}
}

// Paths of the binaries on a host.
const (
	oldKelp = "/opt/old/kelp"
	newKelp = "/opt/new/kelp"
)

// build builds the release unless that was done before, and returns the path of its binary.
func (r release) build(t *testing.T) string {
	t.Helper()
	build := exec.CommandContext(t.Context(), "../../scripts/release", r.commit)
	build.Stderr = os.Stderr
	dir, err := build.Output()
	if err != nil {
		t.Fatalf("build release %s: %v", r.commit, err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), "bin", "kelp")
}

// boot boots a host on which the release is installed, but not started. Since format 5, its volumes are
// on btrfs, which standby copies need.
func (r release) boot(t *testing.T, name, command, config string) *scenario.Server {
	t.Helper()
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: name, Bind: map[string]string{oldKelp: r.build(t), newKelp: scenario.Env.Binary}})
	if err != nil {
		t.Fatal(err)
	}
	s := &scenario.Server{Host: h}
	s.StopAfter(t)
	if r.format > 4 {
		s.MustMountBtrfs(t)
	}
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

// replaceKelp stops kelp and replaces its binary, as a package does.
func replaceKelp(t *testing.T, s *scenario.Server, with string) {
	t.Helper()
	s.MustStopKelp(t)
	s.MustShell(t, "cp --remove-destination "+with+" "+hosts.KelpPath)
}

const oldManifest = `
apiVersion: v1
kind: ConfigMap
metadata: {name: %s, namespace: default}
data: {key: applied}
`

// oldData is what a test has stored with an earlier release.
type oldData struct {
	release
	token    string // created with kelp token create
	snapshot string // its path on the server
	ca       string // the server CA, after a rotation
	nodes    []*scenario.Server
}

// fill stores data of each kind, with pods and volumes on some nodes.
func (r release) fill(t *testing.T, s *scenario.Server, nodes ...*scenario.Server) oldData {
	t.Helper()
	d := oldData{release: r, nodes: nodes}
	s.MustKubectl(t, "create", "secret", "generic", "precious", "--from-literal=password=swordfish")
	s.MustShell(t, "kelp secrets-encrypt rotate; kelp certificate rotate-ca")
	d.token = s.MustShell(t, "kelp token create --ttl=0 --description=kept")
	s.MustWriteFile(t, scenario.ManifestsDir+"/app.yaml", fmt.Sprintf(oldManifest, "app"))
	s.AwaitValue(t, scenario.Soon, "app", "applied")
	if r.format == 1 { // later releases package a manifest with this name
		s.MustWriteFile(t, scenario.ManifestsDir+"/gateway.yaml", fmt.Sprintf(oldManifest, "own-gateway"))
		s.AwaitValue(t, scenario.Soon, "own-gateway", "applied")
	}
	s.MakeNamespace(t, "old")
	for _, n := range nodes {
		s.Apply(t, fmt.Sprintf(scenario.PodWithVolumeOnNode, n.Name, "old"))
	}
	scenario.CheckConnectivity(t, s, "old", nodes...)
	for _, n := range nodes {
		s.AwaitPod(t, "old", "app=user-"+n.Name, scenario.PodUp)
		s.MustKubectl(t, "-n", "old", "exec", "user-"+n.Name, "--", "sh", "-c", "echo precious >/data/file")
	}
	d.ca = s.MustShell(t, "cat "+scenario.DataDir+"/server/tls/server-ca.crt")
	d.snapshot = s.SaveSnapshot(t, "old")
	return d
}

// checkObjects checks the data that a snapshot contains.
func (d oldData) checkObjects(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.AwaitOutput(t, "kelp kubectl get secret precious -o jsonpath={.data.password} | base64 -d", "swordfish")
	s.AwaitOutput(t, "kelp token list | grep -c kept", "1")
	s.AwaitValue(t, scenario.Soon, "app", "applied")
	if ca := s.MustShell(t, "cat "+scenario.DataDir+"/server/tls/server-ca.crt"); ca != d.ca {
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
	hosts.Eventually(t, scenario.Ready, "all manifests are applied", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp kubectl -n kube-system get addons --no-headers -o custom-columns=:metadata.name,:status.state | grep -v Applied || true")
		if err == nil && strings.TrimSpace(out) != "" {
			err = fmt.Errorf("not applied: %s", out)
		}
		return err
	})
	if d.format == 1 {
		s.AwaitValue(t, scenario.Soon, "own-gateway", "applied")
	}
}

// awaitMigrated waits until the server has completed all migrations.
func awaitMigrated(t *testing.T, s *scenario.Server) {
	t.Helper()
	hosts.Eventually(t, scenario.Ready, "the cluster state is migrated", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp status --components | grep migrations-api; cat "+scenario.DataDir+"/format.json; kelp kubectl -n kube-system get secrets,configmaps,deployments -o name")
		for _, old := range []string{"previous format", "kelp-token-", "kelp-node-", "kelp-settings", "local-path-provisioner", "metrics-server"} {
			if err == nil && strings.Contains(out, old) {
				err = fmt.Errorf("%s remains:\n%s", old, out)
			}
		}
		return err
	})
	s.AwaitOutput(t, `sed -n 's/.*"format": *\([0-9]*\).*/\1/p' `+scenario.DataDir+"/format.json", fmt.Sprint(datadir.Current))
}

// logged returns a condition that holds when kelp has logged a message.
func logged(s *scenario.Server, message string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := s.Run(ctx, "journalctl", "--unit=kelp", "--quiet", "--grep="+message)
		return err
	}
}
