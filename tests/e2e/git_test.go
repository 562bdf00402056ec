//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// applyAndPrune stands in for a Git controller. Like Flux, it uses server-side apply and takes over conflicting fields.
// After each pass, it records which commit it has applied.
const applyAndPrune = `cd /root
export KUBECTL_APPLYSET=true
while sleep 2; do
  cp cluster/objects.yaml applying.yaml
  kelp kubectl -n default apply --server-side --force-conflicts --prune --applyset=git -f applying.yaml && mv applying.yaml applied.yaml
done
`

const (
	ingressOfSite = `---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: site
  namespace: default
` + issuerOfSite + `spec:
  rules:
  - host: shop.example.test
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: site, port: {number: 8090}}}}]}
`
	issuerOfSite = "  annotations: {cert-manager.io/cluster-issuer: public}\n"
)

// commitObjects replaces the objects of the repository, and waits until the loop has applied them.
func commitObjects(t *testing.T, s *scenario.Server, objects string) {
	t.Helper()
	s.MustWriteFile(t, "/root/commit.yaml", objects)
	s.MustShell(t, "mv /root/commit.yaml /root/cluster/objects.yaml")
	s.AwaitOutputWithin(t, scenario.PodUp, "cmp /root/cluster/objects.yaml /root/applied.yaml", "")
}

// A repository from k3s moves in, and the commands of the page work while a controller applies and prunes it.
func TestRepositoryIsAppliedAndPruned(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("git"), scenario.SiteLabel+scenario.WithGateway+"snapshots: {volumes: true}\n")
	s.MustStartKelp(t)
	s.MustShell(t, "mkdir /root/cluster && echo 'resources: [objects.yaml]' >/root/cluster/kustomization.yaml")
	s.MustWriteFile(t, "/root/loop.sh", applyAndPrune)
	s.MustShell(t, "systemd-run --quiet --unit=git-loop sh /root/loop.sh")

	class := scenario.Block(t, "migrate.md", "class")
	site := strings.Replace(scenario.SiteWithVolume, "spec: {accessModes", "spec: {storageClassName: longhorn, accessModes", 1)
	commitObjects(t, s, site+ingressOfSite)
	s.AwaitDiagnosis(t, scenario.PodUp, "warning", "Ingress default/site waits", "cert-manager is not installed")
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", `StorageClass "longhorn" does not exist`).Follow(t, "kelp kubectl create")
	s.WriteSite(t, "saved")

	repository := class + "\n---" + site + strings.Replace(ingressOfSite, issuerOfSite, "", 1)
	commitObjects(t, s, repository)
	s.AwaitNoFinding(t, "warning", "cert-manager")
	s.AwaitOutputWithin(t, scenario.VolumesBack, "cd /root; exec >/dev/null\n"+scenario.Block(t, "migrate.md", "check"), "")

	s.MustShell(t, "kelp volume backup default/pages")
	s.WriteSite(t, "damaged")
	s.RunBlock(t, "migrate.md", "restore", scenario.Placeholders{"shop/data", "default/pages"})
	s.AwaitSite(t, "saved")
	checkNoDrift(t, s)

	s.WriteSite(t, "newest")
	commitObjects(t, s, class)
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl get pv,pvc -o name", "")
	commitObjects(t, s, repository)
	s.AwaitDiagnosis(t, scenario.VolumesBack, "warning", "volumes: PersistentVolumeClaim default/pages was created again, and waits").Follow(t, "kelp volume undelete")
	s.AwaitSite(t, "newest")
	checkNoDrift(t, s)

	s.MustShell(t, "systemctl stop git-loop")
	s.MustKubectl(t, "delete", "service", "site")
	s.RunBlock(t, "migrate.md", "git-manifests", nil)
	s.AwaitOutput(t, "kelp kubectl get service site -o name", "service/site")
	s.AwaitSite(t, "newest")
}

// checkNoDrift waits for a whole pass of the loop, and fails if the cluster then differs from the repository.
func checkNoDrift(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.MustShell(t, "rm /root/applied.yaml")
	s.AwaitOutputWithin(t, scenario.PodUp, "cmp /root/cluster/objects.yaml /root/applied.yaml", "")
	s.MustKubectl(t, "diff", "--server-side", "--field-manager=drift", "-f", "/root/applied.yaml")
}
