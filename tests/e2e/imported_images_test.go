//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	imageStore = scenario.DataDir + "/server/images"
	// archivesDir is where the test puts archives on a host.
	archivesDir = "/var/lib/kubelet/archives"
)

// importTest has a cluster that grows from one server to three and an agent. The third server has no
// node.
type importTest struct {
	t                      *testing.T // owns the hosts
	one, two, three, agent *scenario.Server
	registries             string // the registries.yaml of all nodes
}

// kelp image import gives images to all nodes, and no node asks a registry for their names.
func TestImportedImages(t *testing.T) {
	scenario.NeedThreeServers(t)
	c := &importTest{t: t, registries: startPublicRegistry(t)}
	c.one = c.start("img-one", "server", "")
	c.one.AwaitNode(t, c.one.Name, scenario.Joined)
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
	url := scenario.ServeInLab(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The first pod of a node can start before the node has imported the packaged images.
		packaged := r.URL.Query().Get("ns") == "kelp.local"
		if r.URL.Path != "/v2/" && !packaged && !strings.HasPrefix(r.URL.Path, "/v2/public/ordinary/") {
			t.Errorf("a node asked the registry for %s", r.URL)
		}
		content.ServeHTTP(w, r)
	}))
	tag, err := name.NewTag(strings.TrimPrefix(url, "http://")+"/public/ordinary:1", name.Insecure)
	if err == nil {
		err = remote.Write(tag, scenario.Env.Image, remote.WithTransport(&http.Transport{DialContext: scenario.Env.Lab.Dial}), remote.WithContext(t.Context()))
	}
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`mirrors: {"*": {endpoint: [%q], rewrite: {"^library/(.*)": "public/$1"}}}`, url)
}

// start starts a host that does not have the layers of the test application.
func (c *importTest) start(name, command, config string) *scenario.Server {
	s := scenario.OwnHost(c.t, scenario.SpecNamed(name), command, config)
	s.MustShell(c.t, "rm "+scenario.ImagesDir+"/web.tar")
	s.MustWriteFile(c.t, "/etc/kelp/registries.yaml", c.registries)
	s.MustStartKelp(c.t)
	return s
}

// saveImage puts an archive of the test application on the host, and returns its path. Each version
// is another image.
func saveImage(t *testing.T, s *scenario.Server, ref, version, architecture string) string {
	t.Helper()
	config, err := scenario.Env.Image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	config = config.DeepCopy()
	config.Architecture, config.Config.Env = architecture, append(config.Config.Env, "VERSION="+version)
	file, path := filepath.Join(t.TempDir(), "image.tar"), archivesDir+"/"+version+".tar"
	image, err := mutate.ConfigFile(scenario.Env.Image, config)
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

func importImage(t *testing.T, s *scenario.Server, ref, version string) {
	t.Helper()
	t.Log(s.MustShell(t, hosts.KelpPath+" image import "+saveImage(t, s, ref, version, "amd64")+" 2>&1"))
}

// awaitCopies waits until this many servers have an image, and returns its digest.
func awaitCopies(t *testing.T, s *scenario.Server, ref string, copies int) (digest string) {
	t.Helper()
	type image struct {
		Name, Digest string
		Servers      []string
	}
	hosts.Eventually(t, scenario.Ready, fmt.Sprintf("%d servers have %s", copies, ref), func(ctx context.Context) error {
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
func awaitBlobs(t *testing.T, s *scenario.Server, want int) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, fmt.Sprintf("%s has %d blobs", s.Name, want), func(ctx context.Context) error {
		out, err := s.Run(ctx, "find", imageStore, "-type", "f", "-not", "-name", "record.json", "-not", "-name", ".kelp-disk-check")
		if err == nil && len(strings.Fields(out)) != want {
			return fmt.Errorf("it has %s", out)
		}
		return err
	})
}

// checkVersion runs an image on a node, and checks which version it is.
func checkVersion(t *testing.T, s, node *scenario.Server, ref, policy, want string) {
	t.Helper()
	pod := strings.ToLower(node.Name + "-" + policy + "-" + want)
	s.MustKubectl(t, "run", pod, "--image="+ref, "--image-pull-policy="+policy, `--overrides={"spec":{"nodeName":"`+node.Name+`"}}`)
	s.AwaitPodNamed(t, "default", pod, 2*scenario.PodUp)
	if got := node.MustShell(t, "kelp crictl exec $(kelp crictl ps -q --name "+pod+") sh -c 'echo $VERSION'"); got != want {
		t.Errorf("%s with the policy %s on %s has the version %q, want %s", ref, policy, node.Name, got, want)
	}
}

func (c *importTest) badInput(t *testing.T) {
	one := c.one
	good := saveImage(t, one, "shop:1.4", "first", "amd64")
	one.MustShell(t, "head -c 100000 "+good+" >/root/short.tar; mkdir -p "+imageStore+"; mount -t tmpfs -o size=1m full "+imageStore)
	one.CheckError(t, "not enough disk space", "image", "import", good)
	awaitBlobs(t, one, 0)
	one.MustShell(t, "umount --lazy "+imageStore)
	one.CheckError(t, "the archive is truncated", "image", "import", "/root/short.tar")
	one.CheckError(t, "is for linux/arm64, but the nodes have the architecture amd64", "image", "import", saveImage(t, one, "shop:1.4", "arm", "arm64"))
	one.CheckError(t, "is not imported", "image", "delete", "shop:1.4")
	awaitBlobs(t, one, 0)
}

func (c *importTest) oneServer(t *testing.T) {
	one := c.one
	archive := saveImage(t, one, "shop:1.4", "first", "amd64")
	t.Log(one.RunBlock(t, "applications.md", "images-import", scenario.Placeholders{"docker save shop:1.4", "cat " + archive, "ssh server ", ""}))
	one.RunBlock(t, "applications.md", "images-run", nil)
	pod := one.AwaitPod(t, "default", "app=shop", scenario.PodUp)
	if want := "docker.io/library/shop@" + awaitCopies(t, one, "shop:1.4", 1); pod.Status.ContainerStatuses[0].ImageID != want {
		t.Errorf("the pod has the image %s, want %s", pod.Status.ContainerStatuses[0].ImageID, want)
	}
	// containerd writes the layout of Docker 25 and later.
	one.MustShell(t, "kelp ctr images export --local - "+imageref.BusyBox+" | zstd >/root/tools.tar.zst")
	one.RunBlock(t, "applications.md", "images-file", nil)
	one.MustKubectl(t, "create", "secret", "docker-registry", "pull", "--docker-server=example.com", "--docker-username=ali", "--docker-password=unused")
	one.MustKubectl(t, "run", "tools", "--image=example.com/tools:2", "--image-pull-policy=Always", `--overrides={"spec":{"imagePullSecrets":[{"name":"pull"}]}}`, "--", "sleep", "9999")
	one.AwaitPodNamed(t, "default", "tools", scenario.PodUp)
	one.MustKubectl(t, "delete", "deployment/shop", "pod/tools", "--now")
}

func (c *importTest) restore(t *testing.T) {
	one := c.one
	snapshot := one.SaveSnapshot(t, "images")
	t.Log(one.RunBlock(t, "applications.md", "images-manage", nil))
	awaitBlobs(t, one, 3)
	one.MustStopKelp(t)
	one.MustShell(t, hosts.KelpPath+" snapshot restore "+snapshot)
	one.MustStartKelp(t)
	one.AwaitDiagnosis(t, scenario.Ready, "problem", "imported image example.com/tools:2 is missing on all servers")
	one.RunBlock(t, "applications.md", "images-file", nil)
	one.AwaitDiagnosis(t, scenario.Ready, "good", "have the imported images")
	one.MustShell(t, hosts.KelpPath+" image delete example.com/tools:2")
}

func (c *importTest) newAgent(t *testing.T) {
	one := c.one
	c.two = c.start("img-two", "server", scenario.ServerConfig(one, one.ServerToken(t)))
	c.three = c.start("img-three", "server", scenario.ServerConfig(one, one.ServerToken(t))+"components: {disableAgent: true}\n")
	one.AwaitVoters(t, 2*scenario.Soon, 3, 0)
	digest := awaitCopies(t, one, "shop:1.4", 3)
	importImage(t, one, "cart", "cart")
	one.MustStopKelp(t)

	c.agent = c.start("img-agent", "agent", scenario.AgentConfig(c.two, c.two.AgentToken(t)))
	c.two.AwaitNode(t, c.agent.Name, scenario.Joined)
	checkVersion(t, c.two, c.agent, "cart", "Always", "cart")
	checkVersion(t, c.two, c.agent, "shop@"+digest, "IfNotPresent", "first")
	checkVersion(t, c.two, c.agent, "shop:1.4", "Never", "first")

	c.agent.CheckError(t, "not a server", "image", "import", saveImage(t, c.agent, "shop:1.4", "agent", "amd64"))
	const certificate = "--cert " + scenario.DataDir + "/agent/tls/kubelet.crt --key " + scenario.DataDir + "/agent/tls/kubelet.key"
	for _, r := range []struct{ options, path, want string }{
		{certificate, "catalog", "200"}, {certificate + " -d {}", "staging", "403"}, {certificate + " -d {}", "copy", "403"},
		{"", "catalog", "401"}, {"", "blobs/" + digest, "401"},
	} {
		if got := c.agent.MustShell(t, "curl -sk -m 30 -o /dev/null -w '%{http_code}' "+r.options+" https://"+c.two.Address+":6443/v1-kelp/images/"+r.path); got != r.want {
			t.Errorf("%+v: got status %s", r, got)
		}
	}
}

func (c *importTest) damagedBlob(t *testing.T) {
	awaitCopies(t, c.two, "cart:latest", 2)
	layer := c.two.MustShell(t, "find "+imageStore+"/blobs -type f -size +100k")
	c.two.MustShell(t, "echo damage | dd of="+layer+" bs=1 seek=1000 conv=notrunc")
	checkVersion(t, c.two, c.two, "cart", "IfNotPresent", "cart")
	hosts.Eventually(t, scenario.Soon, "the server has replaced the blob", func(ctx context.Context) error {
		_, err := c.two.Shell(ctx, "echo "+filepath.Base(layer)+" "+layer+" | sha256sum -c")
		return err
	})
}

func (c *importTest) replacedTag(t *testing.T) {
	importImage(t, c.three, "shop:1.4", "second")
	importImage(t, c.three, "unused:1", "unused")
	checkVersion(t, c.two, c.agent, "shop:1.4", "IfNotPresent", "second")
	c.one.MustStartKelp(t)
	awaitCopies(t, c.one, "shop:1.4", 3)
	awaitBlobs(t, c.one, 7) // the layer, and the manifests and configurations of three images
}

func (c *importTest) noServer(t *testing.T) {
	importImage(t, c.one, "shop:1.4", "third")
	c.agent.MustShell(t, hosts.KelpPath+" crictl pull cart") // it learns the new digest of shop
	for _, s := range []*scenario.Server{c.one, c.two, c.three} {
		s.MustShell(t, "systemctl kill --kill-whom=main --signal=KILL kelp")
	}
	c.agent.MustStopKelp(t)
	c.agent.MustShell(t, "systemctl start --no-block kelp")
	hosts.Eventually(t, scenario.Ready, "the agent pulls an ordinary image", func(ctx context.Context) error {
		_, err := c.agent.Run(ctx, hosts.KelpPath, "crictl", "pull", "ordinary:1")
		return err
	})
	c.agent.MustShell(t, hosts.KelpPath+" crictl pull cart; "+hosts.KelpPath+" crictl pull shop:1.4")
	c.agent.CheckError(t, "from the servers", "crictl", "pull", "unused:1")
}
