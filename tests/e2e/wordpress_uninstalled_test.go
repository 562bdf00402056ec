//go:build e2e

package e2e

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/addons/helm/charttest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// generatedPasswords is a template whose values exist only in the cluster.
const generatedPasswords = `{{- $old := lookup "v1" "Secret" .Release.Namespace "database" }}
apiVersion: v1
kind: Secret
metadata: {name: database}
data:
  password: {{ dig "data" "password" (randAlpha 24 | b64enc) $old }}
  root-password: {{ dig "data" "root-password" (randAlpha 24 | b64enc) $old }}
`

// Three servers have no snapshot yet. A young WordPress is updated, and then lost twice: its release is uninstalled, and
// its namespace is deleted. Each time, one command on another server brings back its last post and its last version.
func TestUninstalledWordPressComesBack(t *testing.T) {
	scenario.NeedThreeServers(t)
	one := scenario.OwnServer(t, scenario.SpecNamed("young-1"), scenario.WithGateway)
	one.MustStartKelp(t)
	one.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	c := &keeperCluster{servers: []*scenario.Server{one}}
	two := c.join(t, "young-2", "young-2")
	three := c.join(t, "young-3", "young-3")
	one.ImportStandIns(t, scenario.WordPressImage, scenario.WordPressUpdate, scenario.MariaDBImage)
	one.MakeNamespace(t, "wordpress")
	deployWordPressChart(t, one, "1.0.0", scenario.WordPressImage)
	site := one.InstallWordPress(t)
	posts := []string{"before the update"}
	site.MustWritePost(t, posts[0])
	deployWordPressChart(t, one, "2.0.0", scenario.WordPressUpdate)

	for _, loss := range []struct {
		name, command string
		restoreOn     *scenario.Server
	}{
		{"the uninstall", "kelp kubectl -n kube-system delete helmchart wordpress", two},
		{"the deletion", "kelp kubectl delete namespace wordpress --wait=false", three},
	} {
		posts = append(posts, "before "+loss.name)
		site.MustWritePost(t, posts[len(posts)-1])
		one.MustShell(t, loss.command)
		t.Log(loss.restoreOn.MustShell(t, "kelp snapshot restore --namespace wordpress"))
		one.MustKubectl(t, "-n", "wordpress", "rollout", "status", "deployment/wordpress", "--timeout=5m")
		site.AwaitPosts(t, posts...)
		one.AwaitOutput(t, wordPressVersion, scenario.WordPressUpdate.Name)
		one.AwaitOutput(t, "kelp kubectl -n wordpress get secrets -l owner=helm,status=deployed -o name", "secret/sh.helm.release.v1.wordpress.v2")
	}

	// Without a claim, only a snapshot of the cluster has the objects, and this one is on the first two servers.
	one.MustShell(t, `kelp kubectl create namespace plain; kelp kubectl -n plain create configmap settings
kelp snapshot save --name=elsewhere --volumes=false; kelp kubectl -n plain delete configmap settings`)
	expectIn(t, three.MustShell(t, "kelp snapshot restore --namespace plain"), "created    configmap/settings", "from snapshot elsewhere-young-")
}

// deployWordPressChart installs or upgrades a release of the example, and waits for its pods.
func deployWordPressChart(t *testing.T, s *scenario.Server, version string, image scenario.StandIn) {
	t.Helper()
	example, err := os.ReadFile("../../examples/wordpress.yaml")
	if err != nil {
		t.Fatal(err)
	}
	_, withoutNamespace, _ := strings.Cut(string(example), "---\n")
	archive, err := charttest.Archive("wordpress", version, map[string]string{
		"templates/passwords.yaml": generatedPasswords,
		"templates/site.yaml":      strings.ReplaceAll(withoutNamespace, scenario.WordPressImage.Name, image.Name),
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Apply(t, `apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: wordpress, namespace: kube-system}
spec: {targetNamespace: wordpress, chartContent: `+base64.StdEncoding.EncodeToString(archive)+`}`)
	s.AwaitChart(t, "wordpress", version)
	s.MustKubectl(t, "-n", "wordpress", "rollout", "status", "deployment/wordpress", "--timeout=8m")
}
