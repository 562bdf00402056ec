//go:build e2e

package tests

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/kelp-project/kelp/pkg/node/images"
	"github.com/kelp-project/kelp/tests/hosts"
)

const registryPassword = "open sesame"

// kelp applies registries.yaml without a restart. The doctor reports why an image cannot be pulled.
func TestRegistryMirrorWithCredentials(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("registry"), "")
	s.start(t)
	address := startRegistry(t, "team/web:3")
	s.kubectl(t, "run", "web", "--image=docker.io/team/web:3", "--labels=app=web")
	hosts.Eventually(t, podUp, "the image cannot be pulled yet", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "pod", "web", "-o", "jsonpath={.status.containerStatuses[0].state.waiting.reason}")
		if err == nil && out != "ErrImagePull" && out != "ImagePullBackOff" {
			return fmt.Errorf("the container is waiting because of %q", out)
		}
		return err
	})
	s.kubectl(t, "delete", "pod", "web", "--now")
	pid := s.pid(t)
	untrusted := startUntrustedRegistry(t)
	for i, c := range []struct{ registries, image, want string }{
		{"", "docker.io/team/web:3", "the registry is unreachable"},
		{registriesYAML(t, address, "guessed"), "docker.io/team/web:3", "the registry requires credentials"},
		{registriesYAML(t, address, registryPassword), "docker.io/team/web:4", "docker.io/team/web:4 does not exist in the registry"},
		{"mirrors: {docker.io: {endpoint: [" + untrusted + "]}}\n", "docker.io/team/web:3", "the certificate of the registry is not trusted"},
	} {
		pod := fmt.Sprintf("refused-%d", i)
		if c.registries != "" {
			s.write(t, "/etc/kelp/registries.yaml", c.registries)
		}
		s.kubectl(t, "run", pod, "--image="+c.image)
		s.awaitDiagnosis(t, podUp, "problem", "pods: pod default/"+pod+": container "+pod+" cannot pull its image", c.want)
		s.kubectl(t, "delete", "pod", pod, "--now") // the doctor would report it together with the next one
	}

	s.write(t, "/etc/kelp/registries.yaml", registriesYAML(t, address, registryPassword))
	// The back-off of the first pod may be minutes long.
	s.kubectl(t, "run", "web2", "--image=docker.io/team/web:3", "--labels=app=web2")
	s.awaitPod(t, "default", "app=web2", podUp)
	// Helm charts come from the mirror, too.
	pushChart(t, address, "store", "1.0.0")
	s.apply(t, "{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: store, namespace: kube-system}, spec: {chart: 'oci://docker.io/charts/store'}}")
	s.awaitChart(t, "store", "1.0.0")
	// The mirror has another name for the repository.
	s.write(t, "/etc/kelp/registries.yaml", strings.Replace(registriesYAML(t, address, registryPassword), "configs:", "    rewrite: {\"^library/(.*)\": \"team/$1\"}\nconfigs:", 1))
	s.kubectl(t, "run", "web3", "--image=docker.io/library/web:3", "--labels=app=web3")
	s.awaitPod(t, "default", "app=web3", podUp)
	s.pullWithSecret(t, address)
	if now := s.pid(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
}

// pullWithSecret pulls the image of the test application with the secret of a pod, through a mirror
// that asks for a login, too. Afterwards, the image still starts under the name of its archive.
func (s *server) pullWithSecret(t *testing.T, registry string) {
	t.Helper()
	var asked atomic.Bool
	mirror := serveInLab(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Store(true); r.Header.Get("Authorization") != "" {
			t.Error("the mirror got the password for the registry")
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="mirror"`)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	s.write(t, "/etc/kelp/registries.yaml", fmt.Sprintf("mirrors: {%q: {endpoint: [%q, %q]}}\n", registry, mirror, "http://"+registry))
	s.kubectl(t, "create", "secret", "docker-registry", "pull", "--docker-server="+registry, "--docker-username=ali", "--docker-password="+registryPassword)
	s.kubectl(t, "run", "private", "--image="+registry+"/team/web:3", "--labels=app=private", `--overrides={"spec":{"imagePullSecrets":[{"name":"pull"}]}}`)
	s.awaitPod(t, "default", "app=private", podUp)
	if !asked.Load() {
		t.Error("the mirror was not asked")
	}
	s.kubectl(t, "run", "imported", "--image="+webImage, "--labels=app=imported")
	s.awaitPod(t, "default", "app=imported", podUp)

	s.run(t, hosts.KelpPath+" crictl rmi --all")
	hosts.Eventually(t, ready, "the removed images are back", func(ctx context.Context) error {
		_, err := s.Run(ctx, hosts.KelpPath, "crictl", "inspecti", images.Pause, webImage)
		return err
	})
	s.kubectl(t, "run", "restored", "--image="+webImage, "--labels=app=restored")
	s.awaitPod(t, "default", "app=restored", podUp)
}

// startUntrustedRegistry serves a registry with a self-signed certificate, and returns its URL.
func startUntrustedRegistry(t *testing.T) string {
	t.Helper()
	listener, err := env.lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(registry.New())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	_ = server.Listener.Close() // replaced by ours
	server.Listener = listener
	server.StartTLS()
	t.Cleanup(server.Close)
	return "https://" + listener.Addr().String()
}

func registriesYAML(t *testing.T, address, password string) string {
	t.Helper()
	if _, _, err := net.SplitHostPort(address); err != nil {
		t.Fatalf("parse registry address: %v", err)
	}
	return fmt.Sprintf(`mirrors:
  docker.io:
    endpoint: ["http://%[1]s"]
configs:
  "%[1]s":
    auth: {username: ali, password: %[2]s}
`, address, password)
}
