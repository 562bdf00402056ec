//go:build e2e

package e2e

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// countingPods has a pod without a volume, and one that appends numbers to its claim, also through a subPath.
// It copies each number to the host once that is synced.
const countingPods = `
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: rows}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: bystander}, spec: {containers: [{name: c, image: "kelp.local/busybox:v1.35.0", command: [sleep, 1d]}]}}
---
apiVersion: v1
kind: Pod
metadata: {name: counter}
spec:
  containers:
  - name: c
    image: "kelp.local/busybox:v1.35.0"
    command:
    - sh
    - -ec
    - |
      trap 'echo term >>/data/stops; exit' TERM
      touch /data/rows; n=$(wc -l </data/rows)
      while sleep 0.1; do
        n=$((n + 1)); echo $n >>/data/rows; echo $n >>/part/rows; sync /data/rows /part/rows
        echo $n >>/host/acknowledged; sync /host/acknowledged
      done
    lifecycle: {preStop: {exec: {command: [sh, -c, echo hook >>/data/stops]}}}
    volumeMounts: [{name: data, mountPath: /data}, {name: data, mountPath: /part, subPath: part}, {name: host, mountPath: /host}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: rows}}, {name: host, hostPath: {path: /root}}]
`

const (
	setupCommand = "kelp volume setup --size 500Mi --yes"
	setupStorage = scenario.DataDir + "/storage"
)

// setupMoments are the conditions after which the power is cut. The first ones are within the switch.
var setupMoments = []string{
	"test -e " + setupStorage + ".switch", "test -e " + setupStorage + ".old", "grep -q btrfs /etc/fstab", "mountpoint -q " + setupStorage,
	printed("formatting"), printed("copying the volumes"), printed("stopping"), printed("copying the rest"), printed("comparing"), printed("on btrfs now"),
}

// kelp volume setup loses no synced write, whenever the power is cut. KELP_POWER_SEED chooses other moments,
// and KELP_POWER_CUTS their number.
func TestVolumeSetup(t *testing.T) {
	scenario.NeedHosts(t, 1)
	c := &powerTest{t: t, random: rand.New(rand.NewPCG(numberFrom(t, "KELP_POWER_SEED", 1), 0))}
	c.server = c.boot("setup-server", "server", "")
	s := c.server
	s.MustStartKelp(t)
	s.AwaitOutputWithin(t, afterCut, "kelp kubectl get serviceaccount default -o name", "serviceaccount/default")
	s.Apply(t, countingPods)
	checkRows(t, s)
	s.MustShell(t, "cd "+setupStorage+"/*_rows; head -c 20M /dev/urandom | split -b 100K; sha256sum x* >/root/sums")

	expectIn(t, s.MustShell(t, "kelp volume setup --size 500Mi --dry-run"), "(now 1)", "many times as much", "Nothing was changed")
	expectIn(t, s.MustShell(t, "kelp volume setup --size 500Mi 2>&1 || echo refused; test ! -e "+setupStorage+".img"), "pass --yes", "refused")
	t.Log(s.MustShell(t, setupCommand+" 2>&1"))
	checkRows(t, s)
	s.AwaitOutput(t, "cat "+setupStorage+"/*_rows/stops | xargs", "hook term")
	s.AwaitOutput(t, "kelp kubectl get pod bystander counter -o 'jsonpath={..restartCount}'", "0 1")

	order := c.random.Perm(len(setupMoments))
	for round := range int(numberFrom(t, "KELP_POWER_CUTS", 10)) {
		returnToExt4(t, s)
		c.cutDuringSetup(t, setupMoments[order[round%len(order)]])
		t.Logf("cut %d has left: %s", round+1, s.MustShell(t, "cd "+scenario.DataDir+"; echo storage* $(stat -fc %T storage)"))
		s.MustShell(t, "test ! -e "+setupStorage+".switch || "+setupCommand) // otherwise the pod needs no help
		checkRows(t, s)
	}
	s.MustShell(t, setupCommand)
	checkRows(t, s)
	expectIn(t, s.MustShell(t, setupCommand), "is on btrfs already")
	s.MustKubectl(t, "delete", "pod/counter", "pvc/rows") // the kubelet must unmount what the setup has mounted
	s.AwaitOutputWithin(t, afterCut, "ls "+setupStorage+"/.trash/*/data/rows | wc -l", "1")
}

// cutDuringSetup stops the command within 100 ms of a condition, because the cut itself takes longer than some steps.
func (c *powerTest) cutDuringSetup(t *testing.T, condition string) {
	delay := c.random.IntN(100)
	t.Logf("cutting the power %d ms after: %s", delay, condition)
	c.server.MustShell(t, fmt.Sprintf(`sync -f %s; : >/run/out; setsid %s >/run/out 2>&1 </dev/null &
until %s || ! kill -0 $!; do sleep 0.01; done; sleep 0.%03d; kill -STOP $! || grep "on btrfs now" /run/out || { cat /run/out >&2; exit 1; }`,
		scenario.DataDir, setupCommand, condition, delay))
	c.cut(t, c.server)
}

// checkRows waits until the pod writes, and checks that both its mounts have each acknowledged row. After a lost
// row, it would acknowledge a number twice. A power cut can leave zeros in place of a row that was not synced.
func checkRows(t *testing.T, s *scenario.Server) {
	t.Helper()
	before := s.MustShell(t, "touch /root/acknowledged; wc -l </root/acknowledged")
	s.AwaitOutputWithin(t, afterCut, "test $(wc -l </root/acknowledged) -gt "+before+" && echo writes", "writes")
	s.MustShell(t, "cd "+setupStorage+`/*_rows; tr -d '\0' </root/acknowledged >/run/rows; sort -cnu /run/rows
for file in rows part/rows; do tr -d '\0' <$file >/run/stored; if grep -vxFf /run/stored /run/rows >&2; then exit 1; fi; done
test ! -e /root/sums || sha256sum --quiet -c /root/sums`)
}

// returnToExt4 undoes a setup that has finished, and keeps the data.
func returnToExt4(t *testing.T, s *scenario.Server) {
	t.Helper()
	if s.MustShell(t, "stat -fc %T "+setupStorage) != "btrfs" {
		return
	}
	s.MustKubectl(t, "delete", "pod", "counter")
	s.MustShell(t, "cd "+scenario.DataDir+`; rm -r storage.old; cp -a storage plain; umount -l storage; mv -T plain storage
rm storage.img; sed -i /btrfs/d /etc/fstab; systemctl daemon-reload`)
	s.Apply(t, countingPods)
	checkRows(t, s)
}
