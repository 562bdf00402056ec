//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// mistakenObjects each have a mistake that one command mends.
const mistakenObjects = `
apiVersion: v1
kind: Pod
metadata: {name: failed}
spec: {restartPolicy: Never, containers: [{name: c, image: ` + scenario.WebImage + `, command: [sh, -c, exit 1]}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: site}
spec:
  ingressClassName: absent
  tls: [{hosts: [advice.test], secretName: site}]
  rules: [{host: advice.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: site, port: {number: 8090}}}}]}}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: foreign}
spec: {storageClassName: foreign, accessModes: [ReadWriteOnce], capacity: {storage: 1Mi}, csi: {driver: example.test, volumeHandle: a}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: foreign}
spec: {storageClassName: foreign, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

// mendWith waits for a finding, runs its suggestion with a command, and waits until the finding is gone.
func mendWith(t *testing.T, s *scenario.Server, finding, command string, placeholders ...string) {
	t.Helper()
	level, text, _ := strings.Cut(finding, " ")
	s.AwaitDiagnosis(t, scenario.PodUp, level, text).Follow(t, command, placeholders...)
	s.AwaitNoFinding(t, level, text)
}

func TestAdviceOfDoctorMendsServer(t *testing.T) {
	scenario.NeedHosts(t, 1)
	scenario.CheckAdvice(t)
	s := scenario.OwnServer(t, scenario.SpecNamed("advised"), scenario.SiteLabel+scenario.WithGateway+"components: {disable: [gateway-api]}\n")
	s.MustWriteFile(t, scenario.SnapshotsDir+"/cut.snapshot.zst", "cut")
	s.MustStartKelp(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.MustKubectl(t, "annotate", "storageclass", "local-path", "--overwrite", "storageclass.kubernetes.io/is-default-class=false")
	claim, site, _ := strings.Cut(scenario.SiteWithVolume, "---")
	s.Apply(t, claim+"---"+mistakenObjects)
	mendWith(t, s, "problem there is no default one", "annotate storageclass", "CLASS", "local-path")
	s.Apply(t, site)
	t.Run("objects", func(t *testing.T) { mendObjects(t, s) })
	t.Run("volume", func(t *testing.T) { mendVolume(t, s) })
	t.Run("retained volume", func(t *testing.T) { mendRetainedVolume(t, s) })
	t.Run("files", func(t *testing.T) { mendFiles(t, s) })

	reissue(t, s, "client-ca", -time.Hour, 100*24*time.Hour)
	mendWith(t, s, "warning CA client-ca expires in", "rotate-ca")
	s.MustStopKelp(t)
	s.MustWriteFile(t, "/etc/kelp/config.yaml", "flannel-iface: absent0")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "lacks an address", "ip address")
}

// mendRetainedVolume deletes a claim whose PersistentVolume stays, and applies the claim again.
func mendRetainedVolume(t *testing.T, s *scenario.Server) {
	s.Namespace(t, "keep")
	s.Apply(t, fmt.Sprintf(scenario.PodWithVolume, "first"))
	s.AwaitPod(t, "keep", "app=first", scenario.PodUp)
	s.MustKubectl(t, "-n", "keep", "exec", "first", "--", "sh", "-c", "echo precious >/data/file")
	volume := s.MustKubectl(t, "-n", "keep", "get", "pvc", "disk", "-o", "jsonpath={.spec.volumeName}")
	reclaim := func(policy string) {
		s.MustKubectl(t, "patch", "pv", volume, "-p", `{"spec": {"persistentVolumeReclaimPolicy": "`+policy+`"}}`)
	}
	reclaim("Retain")
	s.MustKubectl(t, "annotate", "--overwrite", "pv", volume, "backup.kelp.io/origin-created=2020-01-01T00:00:00Z")
	s.MustKubectl(t, "-n", "keep", "delete", "pod,pvc", "--all")
	s.Apply(t, fmt.Sprintf(scenario.PodWithVolume, "second"))
	mendWith(t, s, "warning volumes: PersistentVolumeClaim keep/disk was created again, and waits for its former data", "patch pv")
	s.AwaitPod(t, "keep", "app=second", 2*scenario.PodUp)
	if got := s.MustKubectl(t, "-n", "keep", "exec", "second", "--", "cat", "/data/file"); got != "precious" {
		t.Errorf("the pod reads %q from the retained volume", got)
	}
	reclaim("Delete")
}

func mendObjects(t *testing.T, s *scenario.Server) {
	mendWith(t, s, "warning pod default/failed has failed", "delete pod")
	s.MustKubectl(t, "run", "from-k3s", "--image="+scenario.WebImage, `--overrides={"spec": {"nodeSelector": {"node-role.kubernetes.io/control-plane": "true"}}}`)
	mendWith(t, s, "problem pod default/from-k3s is Pending", "label nodes")
	mendWith(t, s, "problem advice.test is not served", "patch ingress", "CLASS", "kelp")
	const issue = "cd /root; openssl req -new -newkey rsa:2048 -nodes -keyout tls.key -subj /CN=advice.test -addext subjectAltName=DNS:advice.test -out csr; " +
		"openssl x509 -req -in csr -key tls.key -copy_extensions copy -out tls.crt -days "
	s.MustShell(t, issue+"0; kelp kubectl create secret tls site --cert=tls.crt --key=tls.key; "+issue+"90")
	mendWith(t, s, "problem in the Secret default/site expired", "kubectl replace")
	s.Apply(t, "{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.gone.test}, "+
		"spec: {group: gone.test, version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: gone}}}")
	s.MustShell(t, `kelp kubectl wait apiservice/v1.gone.test --for=condition=Available=false
kelp kubectl patch apiservice v1.gone.test --subresource=status --type=json -p '[{"op": "add", "path": "/status/conditions/0/lastTransitionTime", "value": "2020-01-01T00:00:00Z"}]'`)
	mendWith(t, s, "problem v1.gone.test has been unavailable", "delete apiservice")
	s.MustShell(t, "systemctl disable kelp")
	s.CheckError(t, "boot", "node", "reboot", "--all")
	mendWith(t, s, "warning the reboot failed", "delete upgrade")
}

func mendVolume(t *testing.T, s *scenario.Server) {
	s.WriteSite(t, "saved")
	s.MustShell(t, "kelp volume backup pages")
	expectIn(t, s.MustShell(t, "kelp volume list pages --kubeconfig /etc/kelp/kubeconfig.yaml -o wide"), "pvc-")
	expectIn(t, s.MustShell(t, "kelp __complete volume restore def"), "default/pages")
	mendWith(t, s, "note default/foreign is not backed up", "annotate pvc")
	const missing = "problem the volume of PersistentVolumeClaim default/pages is missing"
	const lose = "rm -r " + scenario.DataDir + "/storage/pvc-*_default_pages"
	s.MustShell(t, lose)
	mendWith(t, s, missing, "kelp volume restore")
	s.AwaitSite(t, "saved")
	s.MustShell(t, lose)
	mendWith(t, s, missing, "mkdir")
	s.MustShell(t, lose+"; kelp kubectl delete deployment site")
	mendWith(t, s, missing, "delete pvc")
	s.MustShell(t, "mkdir -m 0777 "+scenario.DataDir+"/storage/pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db")
	mendWith(t, s, "warning _shop_db on node advised has no PersistentVolume", "rm -rf")
}

func mendFiles(t *testing.T, s *scenario.Server) {
	mendWith(t, s, "warning is unusable", "kelp snapshot delete")
	const image, mounted = "example.test/advice:1", scenario.ManifestsDir + "/mounted"
	s.MustShell(t, "kelp ctr images tag "+scenario.WebImage+" "+image+"; kelp ctr images export --local /root/image.tar "+image)
	s.MustShell(t, "kelp image import /root/image.tar; mkdir "+mounted+"; mount -t tmpfs none "+mounted)
	s.MustWriteFile(t, mounted+"/kept.yaml", scenario.ConfigMap("kept", "a"))
	s.AwaitValue(t, scenario.Soon, "kept", "a")
	snapshot := s.SaveSnapshot(t, "intact")
	s.MustStopKelp(t)
	s.CheckError(t, "kelp is not running", "snapshot", "save")
	s.MustShell(t, "cd "+scenario.DataDir+"/server/db/sqlite; rm -f state.db-*; head -c 8192 /dev/urandom >state.db; systemctl start --no-block kelp")
	s.AwaitDiagnosis(t, scenario.Ready, "problem", "kelp snapshot restore SNAPSHOT").Follow(t, "kelp snapshot restore", "SNAPSHOT", snapshot)
	s.MustShell(t, "systemctl stop kelp; umount "+mounted+"; rm -r "+scenario.DataDir+"/server/images/*")
	s.MustStartKelp(t)
	mendWith(t, s, "warning no longer exist", "kelp addon delete")
	lost := s.AwaitDiagnosis(t, scenario.Ready, "problem", image+" is missing on all servers")
	lost.Follow(t, "kelp image delete")
	lost.Follow(t, "kelp image import", "FILE", "image.tar")
	s.AwaitDiagnosis(t, scenario.Soon, "good", "the imported images")
	s.MustWriteFile(t, "/etc/kelp/config.yaml.d/typo.yaml", "node: {tains: []}")
	invalid := s.AwaitDiagnosis(t, scenario.Soon, "problem", "the configuration is invalid", "correct it")
	s.MustShell(t, "cd /etc/kelp; mv config.yaml config.yaml.d/typo.yaml; kelp config validate /etc/kelp/config.yaml")
	invalid.Follow(t, "kelp config show")
}
