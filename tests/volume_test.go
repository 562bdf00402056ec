//go:build e2e

package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/hosts"
)

const podWithVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk, namespace: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, namespace: keep, labels: {app: %[1]s}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: ` + webImage + `
    imagePullPolicy: Never
    volumeMounts: [{name: disk, mountPath: /data}]
  volumes: [{name: disk, persistentVolumeClaim: {claimName: disk}}]
`

// A PersistentVolumeClaim without a StorageClass gets a volume, which keeps its data for the next
// pod.
func TestVolumeKeepsDataAfterPodDeletion(t *testing.T) {
	s := sharedServer(t)
	s.namespace(t, "keep")
	s.apply(t, fmt.Sprintf(podWithVolume, "first"))
	s.awaitPod(t, "keep", "app=first", podUp)
	s.kubectl(t, "-n", "keep", "exec", "first", "--", "sh", "-c", "echo precious >/data/file")
	s.kubectl(t, "-n", "keep", "delete", "pod", "first")

	s.apply(t, fmt.Sprintf(podWithVolume, "second"))
	s.awaitPod(t, "keep", "app=second", podUp)
	if got := s.kubectl(t, "-n", "keep", "exec", "second", "--", "cat", "/data/file"); got != "precious" {
		t.Errorf("the second pod reads %q from the volume", got)
	}
	if got := s.run(t, "cat "+dataDir+"/storage/*/file"); got != "precious" {
		t.Errorf("the volume in the data directory contains %q", got)
	}
	t.Run("missing directory", func(t *testing.T) { checkPodWaitsForVolume(t, s) })
}

// checkPodWaitsForVolume moves the directory of a volume away while no pod uses it. The next pod has an
// fsGroup, and reads a file that only root could read.
func checkPodWaitsForVolume(t *testing.T, s *server) {
	s.kubectl(t, "-n", "keep", "delete", "pod", "second")
	dir := s.run(t, "echo "+dataDir+"/storage/*_keep_disk")
	s.run(t, "chmod 0600 "+dir+"/file && mv "+dir+" "+dataDir+"/storage/away")
	withGroup := func(name string) string {
		return strings.Replace(fmt.Sprintf(podWithVolume, name), "  containers:", "  securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 2000}\n  containers:", 1)
	}
	s.apply(t, withGroup("third"))
	s.awaitEvent(t, "keep", "third", dir+" is missing")
	s.awaitDiagnosis(t, soon, "problem", "volumes: the volume of PersistentVolumeClaim keep/disk is missing", dir)
	s.run(t, "mv -T "+dataDir+"/storage/away "+dir)
	s.awaitPod(t, "keep", "app=third", 2*podUp)
	if got := s.kubectl(t, "-n", "keep", "exec", "third", "--", "cat", "/data/file"); got != "precious" {
		t.Errorf("the pod reads %q from the volume that is back", got)
	}
	// The group applies also while the last pod still has the volume mounted.
	s.run(t, "chmod 0600 "+dir+"/file")
	s.apply(t, withGroup("fourth"))
	s.awaitPod(t, "keep", "app=fourth", podUp)
	s.kubectl(t, "-n", "keep", "exec", "fourth", "--", "cat", "/data/file")
}

// podWithVolumeOnNode is a pod on one node that writes to a volume without root.
const podWithVolumeOnNode = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk-%[1]s, namespace: %[2]s}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: user-%[1]s, namespace: %[2]s, labels: {app: user-%[1]s}}
spec:
  nodeSelector: {kubernetes.io/hostname: %[1]s}
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 1000, runAsGroup: 1000, runAsNonRoot: true}
  containers:
  - name: web
    image: ` + webImage + `
    imagePullPolicy: Never
    volumeMounts: [{name: disk, mountPath: /data}]
  volumes: [{name: disk, persistentVolumeClaim: {claimName: disk-%[1]s}}]
`

// checkVolumeKeepsData writes to a volume from two pods, one after the other, on the same host. It
// returns the name of the PersistentVolume and its directory.
func checkVolumeKeepsData(t *testing.T, s, on *server, namespace string) (pv, dir string) {
	t.Helper()
	user, claim := "user-"+on.Name, "disk-"+on.Name
	for _, file := range []string{"first", "second"} {
		s.apply(t, fmt.Sprintf(podWithVolumeOnNode, on.Name, namespace))
		s.awaitPod(t, namespace, "app="+user, podUp)
		s.kubectl(t, "-n", namespace, "exec", user, "--", "touch", "/data/"+file)
		s.kubectl(t, "-n", namespace, "delete", "pod", user)
	}
	pv = s.kubectl(t, "-n", namespace, "get", "pvc", claim, "-o", "jsonpath={.spec.volumeName}")
	dir = dataDir + "/storage/" + pv + "_" + namespace + "_" + claim
	if got := on.run(t, "ls "+dir); got != "first\nsecond" {
		t.Errorf("after writes of two pods on %s, the volume contains %q", on.Name, got)
	}
	return pv, dir
}

// awaitVolumeRemoved waits until the PersistentVolume and its directory are deleted.
func awaitVolumeRemoved(t *testing.T, s, on *server, pv, dir string) {
	t.Helper()
	hosts.Eventually(t, 2*soon, "the volume on "+on.Name+" is deleted", func(ctx context.Context) error {
		if _, err := on.Run(ctx, "test", "!", "-e", dir); err != nil {
			return errors.New("its directory exists")
		}
		out, err := s.Kubectl(ctx, "get", "pv", pv, "--ignore-not-found", "-o", "name")
		if err == nil && out != "" {
			err = errors.New("the PersistentVolume exists")
		}
		return err
	})
}

// checkVolumesOnAgent deletes a volume on an agent. kelp does not delete a file system that is
// mounted in it, and waits for an agent that is stopped.
func checkVolumesOnAgent(t *testing.T, s, agent *server, namespace string) {
	pv, dir := checkVolumeKeepsData(t, s, agent, namespace)
	stray := dataDir + "/storage/pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db"
	agent.run(t, "mkdir -m 0777 "+stray)
	s.awaitDiagnosis(t, soon, "warning", "volumes: directory "+stray+" on node "+agent.Name+" has no PersistentVolume")
	agent.run(t, "rmdir "+stray)
	agent.run(t, "mkdir "+dir+"/mounted && mount -t tmpfs none "+dir+"/mounted && touch "+dir+"/mounted/file")
	s.kubectl(t, "-n", namespace, "delete", "pvc", "disk-"+agent.Name)
	s.awaitEvent(t, "default", pv, "busy")
	agent.stopKelp(t)
	s.awaitEvent(t, "default", pv, "unreachable")
	agent.run(t, "test -e "+dir+"/mounted/file && umount "+dir+"/mounted")
	agent.start(t)
	awaitVolumeRemoved(t, s, agent, pv, dir)
}

// adminPermissions are permissions in kube-system that lead to those of an administrator: verb,
// resource, subresource.
var adminPermissions = [][3]string{
	{"create", "pods", ""}, {"create", "pods", "exec"}, {"get", "secrets", ""}, {"create", "serviceaccounts", "token"}, {"create", "nodes", "proxy"},
	{"create", "deployments", ""}, {"patch", "deployments", ""}, {"create", "daemonsets", ""}, {"create", "jobs", ""},
}

// checkNoPodIsAdmin checks the permissions of all pods: an attacker with root on an agent could use
// their tokens.
func checkNoPodIsAdmin(t *testing.T, s *server) {
	client := s.client(t)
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
	namespace := s.namespace(t, "volumes")
	for name, on := range c.servers {
		pv, dir := checkVolumeKeepsData(t, s, on, namespace)
		s.kubectl(t, "-n", namespace, "delete", "pvc", "disk-"+name)
		awaitVolumeRemoved(t, s, on, pv, dir)
	}
}
