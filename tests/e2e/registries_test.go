//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// kelp applies registries.yaml without a restart. The doctor reports why an image cannot be pulled.
func TestRegistryMirrorWithCredentials(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("registry"), "")
	s.MustStartKelp(t)
	address := scenario.StartRegistry(t, "team/web:3")
	s.MustKubectl(t, "run", "web", "--image=docker.io/team/web:3", "--labels=app=web")
	hosts.Eventually(t, scenario.PodUp, "the image cannot be pulled yet", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "pod", "web", "-o", "jsonpath={.status.containerStatuses[0].state.waiting.reason}")
		if err == nil && out != "ErrImagePull" && out != "ImagePullBackOff" {
			return fmt.Errorf("the container is waiting because of %q", out)
		}
		return err
	})
	s.MustKubectl(t, "delete", "pod", "web", "--now")
	pid := s.PID(t)
	untrusted := startUntrustedRegistry(t)
	for i, c := range []struct{ registries, image, want string }{
		{"", "docker.io/team/web:3", "the registry is unreachable"},
		{scenario.RegistriesYAML(t, address, "guessed"), "docker.io/team/web:3", "the registry requires credentials"},
		{scenario.RegistriesYAML(t, address, scenario.RegistryPassword), "docker.io/team/web:4", "docker.io/team/web:4 does not exist in the registry"},
		{"mirrors: {docker.io: {endpoint: [" + untrusted + "]}}\n", "docker.io/team/web:3", "the certificate of the registry is not trusted"},
	} {
		pod := fmt.Sprintf("refused-%d", i)
		if c.registries != "" {
			s.MustWriteFile(t, "/etc/kelp/registries.yaml", c.registries)
		}
		s.MustKubectl(t, "run", pod, "--image="+c.image)
		s.AwaitDiagnosis(t, scenario.PodUp, "problem", "pods: pod default/"+pod+": container "+pod+" cannot pull its image", c.want)
		s.MustKubectl(t, "delete", "pod", pod, "--now") // the doctor would report it together with the next one
	}

	s.MustWriteFile(t, "/etc/kelp/registries.yaml", scenario.RegistriesYAML(t, address, scenario.RegistryPassword))
	// The back-off of the first pod may be minutes long.
	s.MustKubectl(t, "run", "web2", "--image=docker.io/team/web:3", "--labels=app=web2")
	s.AwaitPod(t, "default", "app=web2", scenario.PodUp)
	// Helm charts come from the mirror, too.
	scenario.PushChart(t, address, "store", "1.0.0")
	s.Apply(t, "{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: store, namespace: kube-system}, spec: {chart: 'oci://docker.io/charts/store'}}")
	s.AwaitChart(t, "store", "1.0.0")
	// The mirror has another name for the repository.
	s.MustWriteFile(t, "/etc/kelp/registries.yaml", strings.Replace(scenario.RegistriesYAML(t, address, scenario.RegistryPassword), "configs:", "    rewrite: {\"^library/(.*)\": \"team/$1\"}\nconfigs:", 1))
	s.MustKubectl(t, "run", "web3", "--image=docker.io/library/web:3", "--labels=app=web3")
	s.AwaitPod(t, "default", "app=web3", scenario.PodUp)
	pullWithSecret(t, s, address)
	if now := s.PID(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
}

// pullWithSecret pulls the image of the test application with the secret of a pod, through a mirror
// that asks for a login, too. Afterwards, the image still starts under the name of its archive.
func pullWithSecret(t *testing.T, s *scenario.Server, registry string) {
	t.Helper()
	var asked atomic.Bool
	mirror := scenario.ServeInLab(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Store(true); r.Header.Get("Authorization") != "" {
			t.Error("the mirror got the password for the registry")
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="mirror"`)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	s.MustWriteFile(t, "/etc/kelp/registries.yaml", fmt.Sprintf("mirrors: {%q: {endpoint: [%q, %q]}}\n", registry, mirror, "http://"+registry))
	s.MustKubectl(t, "create", "secret", "docker-registry", "pull", "--docker-server="+registry, "--docker-username=ali", "--docker-password="+scenario.RegistryPassword)
	s.MustKubectl(t, "run", "private", "--image="+registry+"/team/web:3", "--labels=app=private", `--overrides={"spec":{"imagePullSecrets":[{"name":"pull"}]}}`)
	s.AwaitPod(t, "default", "app=private", scenario.PodUp)
	if !asked.Load() {
		t.Error("the mirror was not asked")
	}
	s.MustKubectl(t, "run", "imported", "--image="+scenario.WebImage, "--labels=app=imported")
	s.AwaitPod(t, "default", "app=imported", scenario.PodUp)

	s.MustShell(t, hosts.KelpPath+" crictl rmi --all")
	hosts.Eventually(t, scenario.Ready, "the removed images are back", func(ctx context.Context) error {
		_, err := s.Run(ctx, hosts.KelpPath, "crictl", "inspecti", imageref.Pause, scenario.WebImage)
		return err
	})
	s.MustKubectl(t, "run", "restored", "--image="+scenario.WebImage, "--labels=app=restored")
	s.AwaitPod(t, "default", "app=restored", scenario.PodUp)
}

// startUntrustedRegistry serves a registry with a self-signed certificate, and returns its URL.
func startUntrustedRegistry(t *testing.T) string {
	t.Helper()
	listener, err := scenario.Env.Lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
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
