//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// A PersistentVolumeClaim without a StorageClass gets a volume, which keeps its data for the next
// pod.
func TestVolumeKeepsDataAfterPodDeletion(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "keep")
	s.Apply(t, fmt.Sprintf(scenario.PodWithVolume, "first"))
	s.AwaitPod(t, "keep", "app=first", scenario.PodUp)
	s.MustKubectl(t, "-n", "keep", "exec", "first", "--", "sh", "-c", "echo precious >/data/file")
	s.MustKubectl(t, "-n", "keep", "delete", "pod", "first")

	s.Apply(t, fmt.Sprintf(scenario.PodWithVolume, "second"))
	s.AwaitPod(t, "keep", "app=second", scenario.PodUp)
	if got := s.MustKubectl(t, "-n", "keep", "exec", "second", "--", "cat", "/data/file"); got != "precious" {
		t.Errorf("the second pod reads %q from the volume", got)
	}
	if got := s.MustShell(t, "cat "+scenario.DataDir+"/storage/*/file"); got != "precious" {
		t.Errorf("the volume in the data directory contains %q", got)
	}
	t.Run("missing directory", func(t *testing.T) { checkPodWaitsForVolume(t, s) })
	t.Run("undelete", func(t *testing.T) { checkUndelete(t, s) })
}

// checkClaimComesBackAsItWas checks that the tool which manages a claim can continue after an undelete.
// It applies the spec, too, because kubectl hands the fields of a client-side apply to the new manager.
func checkClaimComesBackAsItWas(t *testing.T, s *scenario.Server) {
	const apply = `echo '{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "disk", "labels": {"chart": "%s"}},
		"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Mi"}}}}' |
		kelp kubectl -n keep apply --server-side --field-manager=helm -f -`
	s.MustShell(t, fmt.Sprintf(apply, "one"))
	s.MustKubectl(t, "-n", "keep", "delete", "pod,pvc", "--all")
	s.AwaitOutput(t, "kelp volume list --deleted -n keep -o name | wc -l", "1")
	s.MustShell(t, "kelp volume undelete keep/disk")
	s.AwaitOutput(t, "kelp kubectl -n keep get pvc -l chart=one -o name", "persistentvolumeclaim/disk")
	s.MustShell(t, fmt.Sprintf(apply, "two"))
}

// checkUndelete deletes a claim that has existed for a long time. The application creates it again, and waits for
// the command that gets the data back from the trash.
func checkUndelete(t *testing.T, s *scenario.Server) {
	volume := s.MustKubectl(t, "-n", "keep", "get", "pvc", "disk", "-o", "jsonpath={.spec.volumeName}")
	s.MustShell(t, "kelp kubectl get pv "+volume+" -o yaml | grep backup.kelp.io/origin-created")
	s.MustKubectl(t, "annotate", "--overwrite", "pv", volume, "backup.kelp.io/origin-created=2020-01-01T00:00:00Z")
	s.MustKubectl(t, "-n", "keep", "delete", "pod,pvc", "--all")
	s.AwaitOutput(t, "kelp volume list --deleted -n keep -o name | wc -l", "1")
	s.Apply(t, fmt.Sprintf(scenario.PodWithVolume, "fifth"))
	id := s.MustShell(t, "kelp volume list --deleted -n keep -o name")
	undelete := "kelp volume undelete keep/disk --id " + id
	s.AwaitEvent(t, "keep", "disk", undelete+"; to start empty: kelp volume accept keep/disk")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "keep/disk was created again, and waits for its former data", undelete)
	s.AwaitOutput(t, `text=$(kelp status) && echo "$text" | grep -q -F '`+undelete+`'`, "")
	s.AwaitOutput(t, "kelp kubectl -n keep get pvc disk -o jsonpath={.status.phase}", "Pending")
	s.MustShell(t, "kelp volume list --deleted keep/disk | grep 'never .*a new claim waits for it'")

	s.MustShell(t, undelete)
	s.AwaitPod(t, "keep", "app=fifth", 2*scenario.PodUp)
	s.AwaitNoFinding(t, "problem", "keep/disk was created again")
	s.AwaitOutput(t, "kelp status | sed -n /volume-recreated/p", "")
	if got := s.MustKubectl(t, "-n", "keep", "exec", "fifth", "--", "cat", "/data/file"); got != "precious" {
		t.Errorf("the pod reads %q from the undeleted volume", got)
	}
	checkClaimComesBackAsItWas(t, s)
	checkAcceptedClaimStartsEmpty(t, s)
	s.MustShell(t, "kelp volume purge keep/disk")
	s.AwaitOutput(t, "kelp volume list --deleted -n keep -o name", "")
}

// checkAcceptedClaimStartsEmpty applies a claim directly after its deletion, while its data may not be in the trash yet.
func checkAcceptedClaimStartsEmpty(t *testing.T, s *scenario.Server) {
	s.MustKubectl(t, "-n", "keep", "delete", "pvc", "disk")
	s.Apply(t, fmt.Sprintf(scenario.PodWithVolume, "sixth"))
	s.AwaitOutput(t, "kelp kubectl -n keep describe pvc disk | grep -o 'kelp volume accept keep/disk' | uniq", "kelp volume accept keep/disk")
	s.MustShell(t, "kelp volume accept keep/disk")
	s.AwaitPod(t, "keep", "app=sixth", scenario.PodUp)
	s.MustKubectl(t, "-n", "keep", "exec", "sixth", "--", "sh", "-c", "test ! -e /data/file")
	s.AwaitOutput(t, "kelp volume list --deleted -n keep | grep -c ' in [67]d'", "1")
	s.AwaitOutput(t, "kelp status | grep -c 'volume trash .* expires in '", "1")
	s.AwaitOutput(t, "kelp status | sed -n /volume-recreated/p", "")
}

// checkPodWaitsForVolume moves the directory of a volume away while no pod uses it. The next pod has an
// fsGroup, and reads a file that only root could read.
func checkPodWaitsForVolume(t *testing.T, s *scenario.Server) {
	s.MustKubectl(t, "-n", "keep", "delete", "pod", "second")
	dir := s.MustShell(t, "echo "+scenario.DataDir+"/storage/*_keep_disk")
	s.MustShell(t, "chmod 0600 "+dir+"/file && mv "+dir+" "+scenario.DataDir+"/storage/away")
	withGroup := func(name string) string {
		return strings.Replace(fmt.Sprintf(scenario.PodWithVolume, name), "  containers:", "  securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 2000}\n  containers:", 1)
	}
	s.Apply(t, withGroup("third"))
	s.AwaitEvent(t, "keep", "third", dir+" is missing")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "volumes: the volume of PersistentVolumeClaim keep/disk is missing", dir)
	s.MustShell(t, "mv -T "+scenario.DataDir+"/storage/away "+dir)
	s.AwaitPod(t, "keep", "app=third", 2*scenario.PodUp)
	if got := s.MustKubectl(t, "-n", "keep", "exec", "third", "--", "cat", "/data/file"); got != "precious" {
		t.Errorf("the pod reads %q from the volume that is back", got)
	}
	// The group applies also while the last pod still has the volume mounted.
	s.MustShell(t, "chmod 0600 "+dir+"/file")
	s.Apply(t, withGroup("fourth"))
	s.AwaitPod(t, "keep", "app=fourth", scenario.PodUp)
	s.MustKubectl(t, "-n", "keep", "exec", "fourth", "--", "cat", "/data/file")
}

// checkVolumeKeepsData writes to a volume from two pods, one after the other, on the same host. It
// returns the name of the PersistentVolume and its directory.
func checkVolumeKeepsData(t *testing.T, s, on *scenario.Server, namespace string) (pv, dir string) {
	t.Helper()
	user, claim := "user-"+on.Name, "disk-"+on.Name
	for _, file := range []string{"first", "second"} {
		s.Apply(t, fmt.Sprintf(scenario.PodWithVolumeOnNode, on.Name, namespace))
		s.AwaitPod(t, namespace, "app="+user, scenario.PodUp)
		s.MustKubectl(t, "-n", namespace, "exec", user, "--", "touch", "/data/"+file)
		s.MustKubectl(t, "-n", namespace, "delete", "pod", user)
	}
	pv = s.MustKubectl(t, "-n", namespace, "get", "pvc", claim, "-o", "jsonpath={.spec.volumeName}")
	dir = scenario.DataDir + "/storage/" + pv + "_" + namespace + "_" + claim
	if got := on.MustShell(t, "ls "+dir); got != "first\nsecond" {
		t.Errorf("after writes of two pods on %s, the volume contains %q", on.Name, got)
	}
	return pv, dir
}

// checkVolumesOnAgent deletes a volume on an agent. kelp does not delete a file system that is
// mounted in it, and waits for an agent that is stopped.
func checkVolumesOnAgent(t *testing.T, s, agent *scenario.Server, namespace string) {
	pv, dir := checkVolumeKeepsData(t, s, agent, namespace)
	stray := scenario.DataDir + "/storage/pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db"
	agent.MustShell(t, "mkdir -m 0777 "+stray)
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "volumes: directory "+stray+" on node "+agent.Name+" has no PersistentVolume")
	agent.MustShell(t, "rmdir "+stray)
	agent.MustShell(t, "mkdir "+dir+"/mounted && mount -t tmpfs none "+dir+"/mounted && touch "+dir+"/mounted/file")
	s.MustKubectl(t, "-n", namespace, "delete", "pvc", "disk-"+agent.Name)
	s.AwaitEvent(t, "default", pv, "busy")
	agent.MustStopKelp(t)
	s.AwaitEvent(t, "default", pv, "unreachable")
	agent.MustShell(t, "test -e "+dir+"/mounted/file && umount "+dir+"/mounted")
	agent.MustStartKelp(t)
	scenario.AwaitVolumeRemoved(t, s, agent, pv, dir)
}

// adminPermissions are permissions in kube-system that lead to those of an administrator: verb,
// resource, subresource.
var adminPermissions = [][3]string{
	{"create", "pods", ""}, {"create", "pods", "exec"}, {"get", "secrets", ""}, {"create", "serviceaccounts", "token"}, {"create", "nodes", "proxy"},
	{"create", "deployments", ""}, {"patch", "deployments", ""}, {"create", "daemonsets", ""}, {"create", "jobs", ""},
}

// checkNoPodIsAdmin checks the permissions of all pods: an attacker with root on an agent could use
// their tokens.
func checkNoPodIsAdmin(t *testing.T, s *scenario.Server) {
	client := s.Client(t)
	pods, err := client.CoreV1().Pods("").List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	accounts := map[string]bool{}
	for _, p := range pods.Items {
		accounts["system:serviceaccount:"+p.Namespace+":"+p.Spec.ServiceAccountName] = true
	}
	if !accounts["system:serviceaccount:kube-system:coredns"] {
		t.Errorf("the ServiceAccount of CoreDNS is not among %v", accounts)
	}
	groups := map[string]string{"deployments": "apps", "daemonsets": "apps", "jobs": "batch"}
	for account := range accounts {
		for _, right := range adminPermissions {
			review, err := client.AuthorizationV1().SubjectAccessReviews().Create(t.Context(), &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
				User: account, Groups: []string{"system:serviceaccounts", "system:authenticated"},
				ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: "kube-system", Verb: right[0], Group: groups[right[1]], Resource: right[1], Subresource: right[2]},
			}}, metav1.CreateOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if review.Status.Allowed {
				t.Errorf("%s is allowed to %s in kube-system: %s", account, strings.TrimSpace(strings.Join(right[:], " ")), review.Status.Reason)
			}
		}
	}
}

// everyServerHasVolumes provisions volumes on all servers through one of them.
func (c *haCluster) everyServerHasVolumes(t *testing.T) {
	s := c.servers["one"]
	namespace := s.Namespace(t, "volumes")
	for name, on := range c.servers {
		pv, dir := checkVolumeKeepsData(t, s, on, namespace)
		s.MustKubectl(t, "-n", namespace, "delete", "pvc", "disk-"+name)
		scenario.AwaitVolumeRemoved(t, s, on, pv, dir)
	}
}
