//go:build e2e && release

package tests

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// release is an earlier release of kelp.
type release struct {
	format int
	commit string
}

var (
	release1 = release{1, "8f89735"}
	release2 = release{2, "4218dfd"}
	releases = []release{release1, release2}
)

// Paths of the binaries on a host.
const (
	oldKelp = "/opt/old/kelp"
	newKelp = "/opt/new/kelp"
)

// build builds the release unless that was done before, and returns the path of its binary.
func (r release) build(t *testing.T) string {
	t.Helper()
	build := exec.CommandContext(t.Context(), "../scripts/release", r.commit)
	build.Stderr = os.Stderr
	dir, err := build.Output()
	if err != nil {
		t.Fatalf("build release %s: %v", r.commit, err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), "bin", "kelp")
}

// boot boots a host on which the release is installed, but not started.
func (r release) boot(t *testing.T, name, command, config string) *server {
	t.Helper()
	h, err := env.lab.Boot(t.Context(), hosts.Spec{Name: name, Bind: map[string]string{oldKelp: r.build(t), newKelp: env.binary}})
	if err != nil {
		t.Fatal(err)
	}
	s := &server{h}
	s.stopAfter(t)
	s.run(t, "cp "+oldKelp+" "+hosts.KelpPath)
	if err := h.InstallKelp(t.Context(), command, config); err != nil {
		t.Fatal(err)
	}
	if err := s.CopyIn(t.Context(), env.archive, imagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	s.write(t, "/etc/kelp/kelp.env", "GOGC=300\n")
	upgradable{server: s}.setServiceOptions(t, "RestartSec=100ms\n")
	return s
}

// replaceKelp stops kelp and replaces its binary, as a package does.
func (s *server) replaceKelp(t *testing.T, with string) {
	t.Helper()
	s.stopKelp(t)
	s.run(t, "cp --remove-destination "+with+" "+hosts.KelpPath)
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
	nodes    []*server
}

// fill stores data of each kind, with pods and volumes on some nodes.
func (r release) fill(t *testing.T, s *server, nodes ...*server) oldData {
	t.Helper()
	d := oldData{release: r, nodes: nodes}
	s.kubectl(t, "create", "secret", "generic", "precious", "--from-literal=password=swordfish")
	s.run(t, "kelp secrets-encrypt rotate; kelp certificate rotate-ca")
	d.token = s.run(t, "kelp token create --ttl=0 --description=kept")
	s.write(t, manifestsDir+"/app.yaml", fmt.Sprintf(oldManifest, "app"))
	s.awaitValue(t, soon, "app", "applied")
	if r.format == 1 { // later releases package a manifest with this name
		s.write(t, manifestsDir+"/gateway.yaml", fmt.Sprintf(oldManifest, "own-gateway"))
		s.awaitValue(t, soon, "own-gateway", "applied")
	}
	s.makeNamespace(t, "old")
	for _, n := range nodes {
		s.apply(t, fmt.Sprintf(podWithVolumeOnNode, n.Name, "old"))
	}
	checkConnectivity(t, s, "old", nodes...)
	for _, n := range nodes {
		s.awaitPod(t, "old", "app=user-"+n.Name, podUp)
		s.kubectl(t, "-n", "old", "exec", "user-"+n.Name, "--", "sh", "-c", "echo precious >/data/file")
	}
	d.ca = s.run(t, "cat "+dataDir+"/server/tls/server-ca.crt")
	d.snapshot = s.saveSnapshot(t, "old")
	return d
}

// checkObjects checks the data that a snapshot contains.
func (d oldData) checkObjects(t *testing.T, s *server) {
	t.Helper()
	s.awaitOutput(t, "kelp kubectl get secret precious -o jsonpath={.data.password} | base64 -d", "swordfish")
	s.awaitOutput(t, "kelp token list | grep -c kept", "1")
	s.awaitValue(t, soon, "app", "applied")
	if ca := s.run(t, "cat "+dataDir+"/server/tls/server-ca.crt"); ca != d.ca {
		t.Errorf("%s has another server CA than before:\n%s", s.Name, ca)
	}
}

// check checks all data, and that old and new pods reach each other.
func (d oldData) check(t *testing.T, s *server, namespace string) {
	t.Helper()
	d.checkObjects(t, s)
	s.makeNamespace(t, namespace)
	checkConnectivity(t, s, namespace, d.nodes...)
	for _, n := range d.nodes {
		s.awaitOutput(t, "kelp kubectl -n old exec user-"+n.Name+" -- cat /data/file", "precious")
		s.awaitOutput(t, "kelp kubectl -n "+namespace+" exec on-"+n.Name+" -- web get http://on-"+n.Name+".old/ | grep -c 'hello from'", "1")
	}
	hosts.Eventually(t, ready, "all manifests are applied", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp kubectl -n kube-system get addons --no-headers -o custom-columns=:metadata.name,:status.state | grep -v Applied || true")
		if err == nil && strings.TrimSpace(out) != "" {
			err = fmt.Errorf("not applied: %s", out)
		}
		return err
	})
	if d.format == 1 {
		s.awaitValue(t, soon, "own-gateway", "applied")
	}
}

// awaitMigrated waits until the server has completed all migrations.
func (s *server) awaitMigrated(t *testing.T) {
	t.Helper()
	hosts.Eventually(t, ready, "the cluster state is migrated", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp status --components | grep migrations-api; cat "+dataDir+"/format.json; kelp kubectl -n kube-system get secrets,configmaps,deployments -o name")
		for _, old := range []string{"previous format", "kelp-token-", "kelp-node-", "kelp-settings", "local-path-provisioner", "metrics-server"} {
			if err == nil && strings.Contains(out, old) {
				err = fmt.Errorf("%s remains:\n%s", old, out)
			}
		}
		return err
	})
}

// logged returns a condition that holds when kelp has logged a message.
func (s *server) logged(message string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := s.Run(ctx, "journalctl", "--unit=kelp", "--quiet", "--grep="+message)
		return err
	}
}
