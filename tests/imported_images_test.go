//go:build e2e

package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kelp-project/kelp/pkg/node/images"
	"github.com/kelp-project/kelp/tests/hosts"
)

const (
	imageStore = dataDir + "/server/images"
	// archivesDir is where the test puts archives on a host.
	archivesDir = "/var/lib/kubelet/archives"
)

// importTest has a cluster that grows from one server to three and an agent. The third server has no
// node.
type importTest struct {
	t                      *testing.T // owns the hosts
	one, two, three, agent *server
	registries             string // the registries.yaml of all nodes
}

// kelp image import gives images to all nodes, and no node asks a registry for their names.
func TestImportedImages(t *testing.T) {
	needHosts(t, 4)
	c := &importTest{t: t, registries: startPublicRegistry(t)}
	c.one = c.start("img-one", "server", "")
	c.one.awaitNode(t, c.one.Name, joined)
	t.Run("bad input", c.badInput)
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"one server", c.oneServer},
		{"restore", c.restore},
		{"a new agent without the importing server", c.newAgent},
		{"a damaged blob", c.damagedBlob},
		{"a replaced tag", c.replacedTag},
		{"no server responds", c.noServer},
	} {
		if !t.Run(part.name, part.run) {
			return // each part needs the result of the previous one
		}
	}
}

// startPublicRegistry serves the image "ordinary:1", and fails the test on requests for others. It
// returns a registries.yaml that makes it the mirror of all registries.
func startPublicRegistry(t *testing.T) string {
	content := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	url := serveInLab(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The first pod of a node can start before the node has imported the packaged images.
		packaged := r.URL.Query().Get("ns") == "kelp.local"
		if r.URL.Path != "/v2/" && !packaged && !strings.HasPrefix(r.URL.Path, "/v2/public/ordinary/") {
			t.Errorf("a node asked the registry for %s", r.URL)
		}
		content.ServeHTTP(w, r)
	}))
	tag, err := name.NewTag(strings.TrimPrefix(url, "http://")+"/public/ordinary:1", name.Insecure)
	if err == nil {
		err = remote.Write(tag, env.image, remote.WithTransport(&http.Transport{DialContext: env.lab.Dial}), remote.WithContext(t.Context()))
	}
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`mirrors: {"*": {endpoint: [%q], rewrite: {"^library/(.*)": "public/$1"}}}`, url)
}

// start starts a host that does not have the layers of the test application.
func (c *importTest) start(name, command, config string) *server {
	s := ownHost(c.t, specNamed(name), command, config)
	s.run(c.t, "rm "+imagesDir+"/web.tar")
	s.write(c.t, "/etc/kelp/registries.yaml", c.registries)
	s.start(c.t)
	return s
}

// saveImage puts an archive of the test application on the host, and returns its path. Each version
// is another image.
func (s *server) saveImage(t *testing.T, ref, version, architecture string) string {
	t.Helper()
	config, err := env.image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	config = config.DeepCopy()
	config.Architecture, config.Config.Env = architecture, append(config.Config.Env, "VERSION="+version)
	file, path := filepath.Join(t.TempDir(), "image.tar"), archivesDir+"/"+version+".tar"
	image, err := mutate.ConfigFile(env.image, config)
	if err == nil {
		err = hosts.WriteArchive(file, ref, image)
	}
	if err == nil {
		err = s.CopyIn(t.Context(), file, path)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func (s *server) importImage(t *testing.T, ref, version string) {
	t.Helper()
	t.Log(s.run(t, hosts.KelpPath+" image import "+s.saveImage(t, ref, version, "amd64")+" 2>&1"))
}

// awaitCopies waits until this many servers have an image, and returns its digest.
func (s *server) awaitCopies(t *testing.T, ref string, copies int) (digest string) {
	t.Helper()
	type image struct {
		Name, Digest string
		Servers      []string
	}
	hosts.Eventually(t, ready, fmt.Sprintf("%d servers have %s", copies, ref), func(ctx context.Context) error {
		var list []image
		out, err := s.Run(ctx, hosts.KelpPath, "image", "list", "-o", "json")
		if err == nil {
			err = json.Unmarshal([]byte(out), &list)
		}
		i := slices.IndexFunc(list, func(i image) bool { return i.Name == "docker.io/library/"+ref && len(i.Servers) == copies })
		if i < 0 {
			return fmt.Errorf("the list is %s, %v", out, err)
		}
		digest = list[i].Digest
		return nil
	})
	return digest
}

// awaitBlobs waits until a server stores this many blobs, and no other large files.
func (s *server) awaitBlobs(t *testing.T, want int) {
	t.Helper()
	hosts.Eventually(t, soon, fmt.Sprintf("%s has %d blobs", s.Name, want), func(ctx context.Context) error {
		out, err := s.Run(ctx, "find", imageStore, "-type", "f", "-not", "-name", "record.json")
		if err == nil && len(strings.Fields(out)) != want {
			return fmt.Errorf("it has %s", out)
		}
		return err
	})
}

// checkVersion runs an image on a node, and checks which version it is.
func (s *server) checkVersion(t *testing.T, node *server, ref, policy, want string) {
	t.Helper()
	pod := strings.ToLower(node.Name + "-" + policy + "-" + want)
	s.kubectl(t, "run", pod, "--image="+ref, "--image-pull-policy="+policy, `--overrides={"spec":{"nodeName":"`+node.Name+`"}}`)
	s.awaitPodNamed(t, "default", pod, 2*podUp)
	if got := node.run(t, "kelp crictl exec $(kelp crictl ps -q --name "+pod+") sh -c 'echo $VERSION'"); got != want {
		t.Errorf("%s with the policy %s on %s has the version %q, want %s", ref, policy, node.Name, got, want)
	}
}

func (c *importTest) badInput(t *testing.T) {
	one := c.one
	good := one.saveImage(t, "shop:1.4", "first", "amd64")
	one.run(t, "head -c 100000 "+good+" >/root/short.tar; mkdir -p "+imageStore+"; mount -t tmpfs -o size=1m full "+imageStore)
	one.checkError(t, "not enough disk space", "image", "import", good)
	one.awaitBlobs(t, 0)
	one.run(t, "umount --lazy "+imageStore)
	one.checkError(t, "the archive is truncated", "image", "import", "/root/short.tar")
	one.checkError(t, "is for linux/arm64, but the nodes have the architecture amd64", "image", "import", one.saveImage(t, "shop:1.4", "arm", "arm64"))
	one.checkError(t, "is not imported", "image", "delete", "shop:1.4")
	one.awaitBlobs(t, 0)
}

func (c *importTest) oneServer(t *testing.T) {
	one := c.one
	archive := one.saveImage(t, "shop:1.4", "first", "amd64")
	t.Log(one.runBlock(t, "images.md", "images-import", placeholders{"docker save shop:1.4", "cat " + archive, "ssh server ", ""}))
	one.runBlock(t, "images.md", "images-run", nil)
	pod := one.awaitPod(t, "default", "app=shop", podUp)
	if want := "docker.io/library/shop@" + one.awaitCopies(t, "shop:1.4", 1); pod.Status.ContainerStatuses[0].ImageID != want {
		t.Errorf("the pod has the image %s, want %s", pod.Status.ContainerStatuses[0].ImageID, want)
	}
	// containerd writes the layout of Docker 25 and later.
	one.run(t, "kelp ctr images export - "+images.BusyBox+" | zstd >/root/tools.tar.zst")
	one.runBlock(t, "images.md", "images-file", nil)
	one.kubectl(t, "create", "secret", "docker-registry", "pull", "--docker-server=example.com", "--docker-username=ali", "--docker-password=unused")
	one.kubectl(t, "run", "tools", "--image=example.com/tools:2", "--image-pull-policy=Always", `--overrides={"spec":{"imagePullSecrets":[{"name":"pull"}]}}`, "--", "sleep", "9999")
	one.awaitPodNamed(t, "default", "tools", podUp)
	one.kubectl(t, "delete", "deployment/shop", "pod/tools", "--now")
}

func (c *importTest) restore(t *testing.T) {
	one := c.one
	snapshot := one.saveSnapshot(t, "images")
	t.Log(one.runBlock(t, "images.md", "images-manage", nil))
	one.awaitBlobs(t, 3)
	one.stopKelp(t)
	one.run(t, hosts.KelpPath+" snapshot restore "+snapshot)
	one.start(t)
	one.awaitDiagnosis(t, ready, "problem", "imported image example.com/tools:2 is missing on all servers")
	one.runBlock(t, "images.md", "images-file", nil)
	one.awaitDiagnosis(t, ready, "good", "have the imported images")
	one.run(t, hosts.KelpPath+" image delete example.com/tools:2")
}

func (c *importTest) newAgent(t *testing.T) {
	one := c.one
	c.two = c.start("img-two", "server", serverConfig(one, one.serverToken(t)))
	c.three = c.start("img-three", "server", serverConfig(one, one.serverToken(t))+"components: {disableAgent: true}\n")
	one.awaitVoters(t, 2*soon, 3, 0)
	digest := one.awaitCopies(t, "shop:1.4", 3)
	one.importImage(t, "cart", "cart")
	one.stopKelp(t)

	c.agent = c.start("img-agent", "agent", agentConfig(c.two, c.two.agentToken(t)))
	c.two.awaitNode(t, c.agent.Name, joined)
	c.two.checkVersion(t, c.agent, "cart", "Always", "cart")
	c.two.checkVersion(t, c.agent, "shop@"+digest, "IfNotPresent", "first")
	c.two.checkVersion(t, c.agent, "shop:1.4", "Never", "first")

	c.agent.checkError(t, "not a server", "image", "import", c.agent.saveImage(t, "shop:1.4", "agent", "amd64"))
	const certificate = "--cert " + dataDir + "/agent/tls/kubelet.crt --key " + dataDir + "/agent/tls/kubelet.key"
	for _, r := range []struct{ options, path, want string }{
		{certificate, "catalog", "200"}, {certificate + " -d {}", "staging", "403"}, {certificate + " -d {}", "copy", "403"},
		{"", "catalog", "401"}, {"", "blobs/" + digest, "401"},
	} {
		if got := c.agent.run(t, "curl -sk -m 30 -o /dev/null -w '%{http_code}' "+r.options+" https://"+c.two.Address+":6443/v1-kelp/images/"+r.path); got != r.want {
			t.Errorf("%+v: got status %s", r, got)
		}
	}
}

func (c *importTest) damagedBlob(t *testing.T) {
	c.two.awaitCopies(t, "cart:latest", 2)
	layer := c.two.run(t, "find "+imageStore+"/blobs -type f -size +100k")
	c.two.run(t, "echo damage | dd of="+layer+" bs=1 seek=1000 conv=notrunc")
	c.two.checkVersion(t, c.two, "cart", "IfNotPresent", "cart")
	hosts.Eventually(t, soon, "the server has replaced the blob", func(ctx context.Context) error {
		_, err := c.two.Shell(ctx, "echo "+filepath.Base(layer)+" "+layer+" | sha256sum -c")
		return err
	})
}

func (c *importTest) replacedTag(t *testing.T) {
	c.three.importImage(t, "shop:1.4", "second")
	c.three.importImage(t, "unused:1", "unused")
	c.two.checkVersion(t, c.agent, "shop:1.4", "IfNotPresent", "second")
	c.one.start(t)
	c.one.awaitCopies(t, "shop:1.4", 3)
	c.one.awaitBlobs(t, 7) // the layer, and the manifests and configurations of three images
}

func (c *importTest) noServer(t *testing.T) {
	c.one.importImage(t, "shop:1.4", "third")
	c.agent.run(t, hosts.KelpPath+" crictl pull cart") // it learns the new digest of shop
	for _, s := range []*server{c.one, c.two, c.three} {
		s.run(t, "systemctl kill --kill-whom=main --signal=KILL kelp")
	}
	c.agent.stopKelp(t)
	c.agent.run(t, "systemctl start --no-block kelp")
	hosts.Eventually(t, ready, "the agent pulls an ordinary image", func(ctx context.Context) error {
		_, err := c.agent.Run(ctx, hosts.KelpPath, "crictl", "pull", "ordinary:1")
		return err
	})
	c.agent.run(t, hosts.KelpPath+" crictl pull cart; "+hosts.KelpPath+" crictl pull shop:1.4")
	c.agent.checkError(t, "from the servers", "crictl", "pull", "unused:1")
}

// serveInLab serves HTTP to the test hosts until the end of the test, and returns its URL.
func serveInLab(t *testing.T, handler http.Handler) string {
	t.Helper()
	listener, err := env.lab.Listen(t.Context(), "tcp", hosts.Gateway+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}
