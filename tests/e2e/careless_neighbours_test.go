//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// badNeighbour is a Deployment in the namespace other that takes all it can get of something.
type badNeighbour struct {
	name string
	// script has a bound of its own, which is above the limit of the host.
	script string
	// hasClaim gives it a claim of its name at /data.
	hasClaim bool
	// worst is a script for the directory of its logs, which succeeds when it has done its worst. Without
	// one, it has done that when something has stopped it.
	worst   string
	culprit culprit
	// stallsHost is set if the kernel drops the page cache before it ends the neighbour. Probes then time out, so
	// requests can fail meanwhile.
	stallsHost bool
}

var (
	// It writes up to 100 MB a second, also during its grace period.
	fillsSpace = badNeighbour{
		name: "fills-space", hasClaim: true, culprit: culprit{code: "volume-fills-disk", object: "other/fills-space"},
		script: `for i in $(seq 400); do sleep 0.1 & dd if=/dev/zero bs=1000000 count=10 >>/data/file 2>/dev/null; wait; done`,
	}
	fillsInodes = badNeighbour{
		name: "fills-inodes", hasClaim: true, culprit: culprit{code: "volume-fills-disk", object: "other/fills-inodes"},
		script: `trap exit TERM; for i in $(seq 250); do cd $(mktemp -d -p /data) && touch $(seq 200); sleep 0.2; done`,
	}
	// A shell exits if it cannot fork, so a subshell does that.
	startsProcesses = badNeighbour{
		name: "starts-children", culprit: culprit{words: []string{"starts-children", "process"}}, worst: "grep -q fork 0.log",
		script: `trap exit TERM; while set -- /proc/[0-9]*; [ $# -lt 5000 ]; do (for i in $(seq 200); do sleep 3600 & done); sleep 0.5; done`,
	}
	leaksMemory = badNeighbour{
		name: "leaks", culprit: culprit{words: []string{"leaks", "memory"}},
		script: `exec web leak 3000`, stallsHost: true,
	}
	// It logs up to 10 MB a second. The kubelet compresses a file at the second rotation.
	floodsLog = badNeighbour{
		name: "floods-log", culprit: culprit{words: []string{"floods-log"}, mayBeHarmless: true}, worst: "ls 0.log.*.gz",
		script: `trap exit TERM; yes $(seq 500) | head -n 2600 >/tmp/lines; for i in $(seq 200); do cat /tmp/lines; sleep 0.5; done`,
	}
)

// neighbourDeployment takes the name, the node, the script, and the source of the volume.
const neighbourDeployment = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: other}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      nodeSelector: {kubernetes.io/hostname: %[2]s}
      containers: [{name: c, image: "` + scenario.WebImage + `", command: [sh, -c, %[3]q], volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, %[4]s}]
`

const neighbourClaim = `---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %s, namespace: other}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
`

// objects returns the manifest for a node, and the names of its objects.
func (n badNeighbour) objects(node string) (manifest, names string) {
	script := n.script + "; while sleep 1; do :; done" // an exit would look as if it was stopped
	if !n.hasClaim {
		return fmt.Sprintf(neighbourDeployment, n.name, node, script, "emptyDir: {}"), "deployment/" + n.name
	}
	deployment := fmt.Sprintf(neighbourDeployment, n.name, node, script, "persistentVolumeClaim: {claimName: "+n.name+"}")
	return deployment + fmt.Sprintf(neighbourClaim, n.name), "deployment/" + n.name + " pvc/" + n.name
}

// moveIn runs the neighbour beside the database until it has done its worst, and removes it.
func (n badNeighbour) moveIn(c *careless, t *testing.T) {
	w := c.watchShop(t)
	w.mayRefuse = n.stallsHost
	before := w.room(t)
	manifest, names := n.objects(c.home.Name)
	c.admin().Apply(t, manifest)
	n.awaitWorst(t, w)
	c.log(t, "    it has done its worst, and the disk has left, in percent: %+v", w.room(t))
	w.awaitCulprit(t, n.culprit)
	c.command(t, "kelp kubectl -n other delete --cascade=foreground "+names)
	if n.hasClaim {
		n.purge(t, w, before)
	}
	w.end(t)
}

func (n badNeighbour) awaitWorst(t *testing.T, w shopWatch) {
	t.Helper()
	if n.worst != "" {
		w.await(t, "the logs of "+n.name+" pass the test: "+n.worst, func(ctx context.Context) error {
			_, err := w.home.Shell(ctx, "cd /var/log/pods/other_"+n.name+"-*/c; "+n.worst)
			return err
		})
		return
	}
	client := w.admin().Client(t)
	wasReady := false
	w.await(t, n.name+" starts, and is stopped", func(ctx context.Context) error {
		list, err := client.CoreV1().Pods("other").List(ctx, metav1.ListOptions{LabelSelector: "app=" + n.name})
		if err != nil {
			return err
		}
		ready := slices.ContainsFunc(list.Items, containerIsReady)
		wasReady = wasReady || ready
		noLongerReady := wasReady && !ready
		if noLongerReady || slices.ContainsFunc(list.Items, hasEnded) {
			return nil
		}
		if ready {
			return errors.New("it still runs")
		}
		return errors.New("it has not started")
	})
}

// hasEnded reports whether the pod was evicted, or its container has exited at some time.
func hasEnded(pod corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.State.Terminated != nil || s.LastTerminationState.Terminated != nil
	})
}

// purge makes room for the next steps. It is no part of the recovery, which the trash does not hinder.
func (n badNeighbour) purge(t *testing.T, w shopWatch, before hosts.Room) {
	t.Helper()
	claim := "other/" + n.name
	w.await(t, "the data of "+claim+" is purged", func(ctx context.Context) error {
		// This fails while the data has not reached the trash, and if kelp has purged it already.
		_, purgeErr := w.admin().Run(ctx, hosts.KelpPath, "volume", "purge", claim)
		_, err := w.home.Shell(ctx, "for dir in "+scenario.DataDir+"/storage/*_other_"+n.name+"; do test ! -e $dir; done")
		if err != nil {
			return errors.Join(errors.New("its directory still exists"), err, purgeErr)
		}
		const slack = 5
		if now := w.room(t); now.Space < before.Space-slack || now.Inodes < before.Inodes-slack {
			return errors.Join(fmt.Errorf("the disk has %+v percent left, and had %+v", now, before), purgeErr)
		}
		return nil
	})
}
