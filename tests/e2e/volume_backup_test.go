//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// shopWithVolume counts into two files. A copy is consistent if the second is at most one behind.
const shopWithVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Mi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: shop}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations:
        backup.kelp.io/freeze: "true"
        backup.kelp.io/freeze-timeout: 3m
        backup.kelp.io/pre-command: touch /data/locked
        post.hook.backup.velero.io/command: '["rm", "-f", "/data/locked"]'
    spec:
      terminationGracePeriodSeconds: 3
      containers:
      - name: shop
        image: ` + scenario.WebImage + `
        imagePullPolicy: Never
        command: [sh, -c, 'while :; do echo >>/data/a; echo >>/data/z; usleep 100000; done']
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`

const (
	shopData = scenario.DataDir + "/storage/pvc-*_shop_data"
	// volumeLimit bounds an operation that is interrupted several times.
	volumeLimit = 5 * time.Minute
)

// volumeCluster is a server and an agent that back up to a bucket.
type volumeCluster struct {
	server, agent, store *scenario.Server
	// checksum is that of the large file in the volume.
	checksum string
}

// Volumes are backed up, restored and moved, also if kelp is killed meanwhile or a disk is full.
func TestVolumeBackups(t *testing.T) {
	scenario.NeedHosts(t, 3)
	c := &volumeCluster{store: scenario.BootS3Server(t)}
	s := scenario.OwnServer(t, scenario.SpecNamed("vol-server"), fmt.Sprintf(
		"snapshots: {volumes: true}\ns3: {bucket: backups, folder: one, endpoint: '%s:7070', accessKey: %s, secretKey: %s, caFile: /etc/kelp/s3-ca.crt}\n",
		c.store.Address, scenario.S3Access, scenario.S3Secret))
	s.MustWriteFile(t, "/etc/kelp/s3-ca.crt", c.store.MustShell(t, "cat /etc/db/ca.crt")+"\n")
	s.MustStartKelp(t)
	c.server, c.agent = s, scenario.OwnHost(t, scenario.SpecNamed("vol-agent"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	c.agent.MustStartKelp(t)
	s.AwaitNode(t, c.agent.Name, scenario.Joined)
	s.MakeNamespace(t, "shop")
	s.MustKubectl(t, "cordon", s.Name)
	s.Apply(t, shopWithVolume)
	s.AwaitPod(t, "shop", "app=shop", 2*scenario.PodUp)
	s.MustKubectl(t, "uncordon", s.Name)
	c.checksum = c.agent.MustShell(t, "cd "+shopData+" && head -c 20M /dev/urandom >large && ln -s /etc link && chown 70:71 . large && sha256sum large")

	if !t.Run("backup", c.backUp) {
		return
	}
	t.Run("restore", c.restore)
	t.Run("agent is refused", c.refuseAgent)
	t.Run("kill during backup and prune", c.killDuringBackup)
	t.Run("full disk", c.fillDisk)
	t.Run("trash makes room", c.trashMakesRoom)
	t.Run("kill during move and restore", c.killDuringMove)
	t.Run("lost node", c.loseNode)
	t.Run("without kelp", c.readWithoutKelp)
}

// expectOn waits for the pod, and checks its node and its data.
func (c *volumeCluster) expectOn(t *testing.T, on *scenario.Server) {
	t.Helper()
	if pod := c.server.AwaitPod(t, "shop", "app=shop", 2*scenario.PodUp); pod.Spec.NodeName != on.Name {
		t.Fatalf("the pod runs on %s, want %s", pod.Spec.NodeName, on.Name)
	}
	want := c.checksum + "\n70:71\n70:71\n/etc"
	if got := c.server.MustKubectl(t, "-n", "shop", "exec", "deployment/shop", "--", "sh", "-c", "cd /data && sha256sum large && stat -c %u:%g . large && readlink link"); got != want {
		t.Errorf("the pod sees %q, want %q", got, want)
	}
	on.AwaitOutput(t, "ls -A "+scenario.DataDir+"/storage | grep -c 'staging\\|hold' || true", "0")
}

func expectIn(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

func (c *volumeCluster) backUp(t *testing.T) {
	s := c.server
	// kelp neither runs nor replaces a restic of the user.
	const usersRestic = scenario.DataDir + "/bin/restic"
	c.agent.MustShell(t, "ln -s /bin/false "+usersRestic+"; ln -s /bin/false /usr/local/bin/restic")
	c.agent.AwaitOutput(t, "ls "+scenario.DataDir+"/bin/.versions | cut -d- -f1", "runtime")
	const setHook = "kelp kubectl -n shop annotate pods --all --overwrite backup.kelp.io/pre-command="
	s.MustShell(t, setHook+"'echo not-now >&2; false'")
	s.CheckError(t, "not-now", "volume", "backup")
	s.AwaitEvent(t, "shop", "data", "VolumeBackupFailed")
	out, _ := s.Kelp(t, "status")
	expectIn(t, out, "1 without a recent backup")
	s.MustShell(t, setHook+"'touch /data/locked'")

	expectIn(t, s.RunBlock(t, "data.md", "backup", nil), "Backed up 1 of 1 volumes", "s3://backups/one", "hooks+freeze", "larger than requested")
	c.agent.MustShell(t, "cd "+shopData+" && test ! -e locked")
	c.agent.AwaitOutput(t, "readlink "+usersRestic, "/bin/false")
	s.AwaitEvent(t, "shop", "data", "VolumeLargerThanRequested")
	hosts.Eventually(t, scenario.Ready, "the metrics show the volume", func(ctx context.Context) error {
		_, err := s.Shell(ctx, `kelp kubectl get --raw /v1-kelp/metrics | grep 'kelp_volume_backup_overdue{.*"data"} 0'`)
		return err
	})
}

func (c *volumeCluster) restore(t *testing.T) {
	c.agent.MustShell(t, "cd "+shopData+" && echo damaged >large")
	c.server.RunBlock(t, "recover.md", "restore", nil)
	c.expectOn(t, c.agent)
	c.server.MustShell(t, "kelp volume undelete shop/data")
	c.agent.AwaitOutput(t, "cat "+shopData+"/large", "damaged")
	c.server.MustShell(t, "kelp volume undelete shop/data")
	c.expectOn(t, c.agent)
	c.server.AwaitOutput(t, "kelp kubectl -n shop get pvc data-old -o jsonpath={.status.phase}", "Bound")
	// The copy is from between the hooks, and from one moment.
	c.agent.MustShell(t, "cd "+shopData+"-old && test -e locked && behind=$(($(wc -l <a) - $(wc -l <z))) && test $behind = 0 -o $behind = 1")
	pv := c.server.MustKubectl(t, "-n", "shop", "get", "pvc", "data-old", "-o", "jsonpath={.spec.volumeName}")
	c.server.MustKubectl(t, "-n", "shop", "delete", "pvc", "data-old")
	scenario.AwaitVolumeRemoved(t, c.server, c.agent, pv, scenario.DataDir+"/storage/"+pv+"_shop_data-old")

	c.agent.MustShell(t, "cd "+shopData+" && echo damaged >large")
	expectIn(t, c.server.RunBlock(t, "recover.md", "restore-all", nil), "Restored shop/data on")
	c.expectOn(t, c.agent)
}

// refuseAgent checks that an agent's certificate opens no repository without a job, and starts no job.
func (c *volumeCluster) refuseAgent(t *testing.T) {
	repository := c.store.MustShell(t, "ls /var/tmp/store/backups/one/volumes | head -1")
	tls := scenario.DataDir + "/agent/tls/"
	for _, path := range []string{"volume-repositories/" + repository + "/any/secrets", "volume-repositories/" + repository + "/any/snapshots/", "volume-jobs/vol-server/any"} {
		if got := c.agent.MustShell(t, "curl -sk -o /dev/null -w '%{http_code}' --cert "+tls+"kubelet.crt --key "+tls+"kubelet.key https://"+c.server.Address+":6443/v1-kelp/"+path); got != "403" {
			t.Errorf("the agent gets the status %s for %s", got, path)
		}
	}
	c.agent.CheckNoFileContains(t, scenario.S3Secret, "/etc/kelp", scenario.DataDir+"/agent/*.*")
}

// inBackground starts kelp volume. The first function waits until it has printed a text or has ended, and
// the second until it has succeeded.
func (c *volumeCluster) inBackground(t *testing.T, args string) (await func(text string), succeed func()) {
	c.server.MustShell(t, "rm -f /root/out; systemd-run -q sh -c '"+hosts.KelpPath+" volume "+args+" >/root/out 2>&1; echo status $? >>/root/out'")
	await = func(text string) {
		t.Helper()
		hosts.Eventually(t, volumeLimit, "kelp volume "+args+" prints "+text, func(ctx context.Context) error {
			_, err := c.server.Shell(ctx, "grep -q '"+text+"\\|^status ' /root/out || { cat /root/out >&2; false; }")
			return err
		})
	}
	return await, func() {
		t.Helper()
		await("^status ")
		out := c.server.MustShell(t, "cat /root/out")
		if t.Log(out); !strings.HasSuffix(out, "status 0") {
			t.Fatalf("kelp volume %s failed", args)
		}
	}
}

// crashAndStart kills kelp, and starts it again.
func crashAndStart(t *testing.T, s *scenario.Server) {
	t.Helper()
	if err := s.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	s.MustStartKelp(t)
}

// interrupt is like crashAndStart, and reports whether the command of inBackground had not ended
// when kelp was killed.
func (c *volumeCluster) interrupt(t *testing.T, s *scenario.Server) bool {
	t.Helper()
	if err := s.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	out := c.server.MustShell(t, "cat /root/out")
	s.MustStartKelp(t)
	return !strings.Contains("\n"+out, "\nstatus ")
}

// mustInterrupt is for steps before the pod has stopped. The pod uses all of its grace period, which
// leaves time for the signal.
func (c *volumeCluster) mustInterrupt(t *testing.T, s *scenario.Server) {
	t.Helper()
	if !c.interrupt(t, s) {
		t.Errorf("kelp volume ended before kelp was killed on %s", s.Name)
	}
}

func (c *volumeCluster) killDuringBackup(t *testing.T) {
	first := c.server.MustShell(t, "kelp volume list shop/data -o name")
	uid := string(c.server.AwaitPod(t, "shop", "app=shop", scenario.PodUp).UID)
	state := freezerFile(t, c.agent, uid)
	_, succeed := c.inBackground(t, "backup")
	c.agent.MustShell(t, `timeout 200 sh -c 'until grep -qx "FROZEN\|1" `+state+`; do sleep 0.05; done' && systemctl kill --kill-whom=main --signal=KILL kelp && systemctl stop kelp`)
	c.agent.AwaitOutput(t, `grep -cx "THAWED\|0" `+state, "1")
	c.agent.MustStartKelp(t)
	succeed()
	c.agent.MustShell(t, "cd "+shopData+" && test ! -e locked")

	c.server.MustShell(t, "kelp volume forget "+first+" && timeout 200 sh -c 'until pgrep -x restic; do sleep 0.05; done'")
	crashAndStart(t, c.server)
	hosts.Eventually(t, volumeLimit, "one restic snapshot is left", func(ctx context.Context) error {
		_, err := c.store.Shell(ctx, "cd /var/tmp/store/backups/one/volumes; ls */snapshots/* >&2; test $(ls */snapshots/* | wc -l) = 1")
		return err
	})
}

// fillDisk moves the volume to a node without room for it.
func (c *volumeCluster) fillDisk(t *testing.T) {
	storage := scenario.DataDir + "/storage"
	c.server.MustShell(t, "mkdir -p "+storage+" && mount -t tmpfs -o size=8M none "+storage)
	defer c.server.MustShell(t, "umount -l "+storage)
	before := c.server.AwaitPod(t, "shop", "app=shop", scenario.PodUp).UID
	c.server.CheckError(t, "no space left on device", "volume", "move", "shop/data", c.server.Name)
	c.server.CheckError(t, "no space left on device", "volume", "restore", "shop/data", "--node", c.server.Name)
	if left := c.server.MustShell(t, "ls -A -I .kelp-disk-check "+storage); left != "" || c.server.AwaitPod(t, "shop", "app=shop", scenario.PodUp).UID != before {
		t.Errorf("the failed operations have replaced the pod, or left %q", left)
	}
}

// trashMakesRoom fills a disk that has two volumes in its trash.
func (c *volumeCluster) trashMakesRoom(t *testing.T) {
	s, storage := c.server, scenario.DataDir+"/storage"
	s.MustShell(t, "mount -t tmpfs -o size=64M none "+storage)
	defer s.MustShell(t, "umount -l "+storage)
	for _, claim := range []string{"older", "newer"} {
		s.MustShell(t, "kelp volume restore shop/data --node "+s.Name+" --to "+claim)
		s.AwaitOutput(t, "kelp kubectl -n shop get pvc "+claim+" -o jsonpath={.status.phase}", "Bound")
		s.MustKubectl(t, "-n", "shop", "delete", "pvc", claim)
		s.AwaitOutput(t, "kelp volume list --deleted shop/"+claim+" -o name | wc -l", "1")
	}
	s.MustShell(t, "head -c 22M /dev/zero >"+storage+"/filler")
	s.AwaitEvent(t, "default", s.Name, "shop/older")
	s.AwaitOutput(t, "kelp volume list --deleted | grep -o 'shop/\\(older\\|newer\\)'", "shop/newer")
	// On a terminal, the question does not depend on where the output goes.
	expectIn(t, s.MustShell(t, `echo n | script -qec 'kelp volume purge >/root/out 2>&1' /dev/null || true`), "shop/newer", "Continue?")
	restore := "kelp volume restore shop/data --node " + s.Name + " --to third"
	expectIn(t, s.MustShell(t, "if "+restore+" 2>/root/out; then exit 1; fi; cat /root/out"), "former data of shop/newer")
	expectIn(t, s.MustShell(t, `eval "$(grep -o 'kelp volume purge --id .*' /root/out)"`), "of shop/newer")
	s.MustShell(t, restore)
	s.MustShell(t, "rm "+storage+"/filler")
	s.AwaitOutput(t, "kelp kubectl -n shop get pvc third -o jsonpath={.status.phase}", "Bound")
	s.MustKubectl(t, "-n", "shop", "delete", "pvc", "third")
	s.AwaitOutput(t, "kelp volume list --deleted | grep -o 'shop/\\(newer\\|third\\)'", "shop/third")
	expectIn(t, s.MustShell(t, "if kelp volume purge 2>&1; then exit 1; fi"), "pass --yes")
	s.MustShell(t, "kelp volume purge --yes")
	s.AwaitOutput(t, "kelp volume list --deleted -o name; ls -A "+storage+"/.trash", "")
}

func (c *volumeCluster) killDuringMove(t *testing.T) {
	c.agent.MustShell(t, "cd "+shopData+" && touch after-backup")
	await, succeed := c.inBackground(t, "move shop/data "+c.server.Name)
	await("first pass")
	c.mustInterrupt(t, c.agent)
	await("waiting for pod")
	c.mustInterrupt(t, c.server)
	await("second pass: copying to")
	// The second pass copies little, so it can end before the signal arrives.
	if !c.interrupt(t, c.server) {
		t.Log("the move ended before kelp was killed in its second pass")
	}
	succeed()
	c.expectOn(t, c.server)
	c.server.MustShell(t, "cd "+shopData+" && test -e after-backup && test -z \"$(ls "+scenario.DataDir+"/server/snapshots/volumes)\"")
	// If the agent has not reconnected when the move ends, the leader cleans it up later.
	c.agent.AwaitOutput(t, "cd "+scenario.DataDir+"/storage; ls; ls .trash/*/data | grep -x after-backup", "after-backup")

	await, succeed = c.inBackground(t, "restore shop/data")
	await("waiting for pod")
	c.mustInterrupt(t, c.server)
	succeed()
	c.expectOn(t, c.server)
	c.server.MustShell(t, "cd "+shopData+" && test ! -e after-backup")
}

// loseNode moves the volume back to the agent, and evicts that.
func (c *volumeCluster) loseNode(t *testing.T) {
	agent := scenario.Placeholders{"worker-2", c.agent.Name}
	c.server.RunBlock(t, "grow.md", "move", agent)
	c.expectOn(t, c.agent)
	c.agent.MustStopKelp(t)
	c.server.RunBlock(t, "recover.md", "lost", agent)
	c.expectOn(t, c.server)
}

func (c *volumeCluster) readWithoutKelp(t *testing.T) {
	c.server.InstallOldestRestic(t)
	c.store.MustShell(t, "cd /var/tmp/store/backups/one/volumes; ls */snapshots/*; ! ls */locks/*")
	c.server.MustShell(t, fmt.Sprintf("cd /root; export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s SSL_CERT_FILE=/etc/kelp/s3-ca.crt\n", scenario.S3Access, scenario.S3Secret)+scenario.Block(t, "recover.md", "restic"))
	if got := c.server.MustShell(t, "cd /root/restored/pvc-*_shop_data && sha256sum large"); got != c.checksum {
		t.Errorf("restic has restored %q, want %q", got, c.checksum)
	}
}
