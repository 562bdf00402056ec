package primary

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/tests/need"
)

// mountCgroups mounts the kernel's freezer in one version, and returns the root of its hierarchy, too.
func mountCgroups(t *testing.T, version string) (cgroups, root string) {
	need.Privileges(t)
	cgroups = t.TempDir()
	root = cgroups
	options := ""
	if version == "cgroup" {
		options = "freezer"
		root = filepath.Join(cgroups, options)
		must(t, os.Mkdir(root, 0o700))
	}
	// A new mount would change the options of the machine's hierarchy.
	existing, err := mountinfo.GetMounts(mountinfo.FSTypeFilter(version))
	must(t, err)
	i := slices.IndexFunc(existing, func(m *mountinfo.Info) bool { return strings.Contains(m.VFSOptions, options) })
	switch {
	case i >= 0:
		must(t, unix.Mount(existing[i].Mountpoint, root, "", unix.MS_BIND, ""))
	case version == "cgroup2":
		must(t, unix.Mount(version, root, version, 0, ""))
	default:
		need.Elsewhere(t, "the machine has only cgroup v2", "make test on a machine with v1")
	}
	t.Cleanup(func() { must(t, unix.Unmount(root, unix.MNT_DETACH)) })
	return cgroups, root
}

// pod is a process in the cgroup of a pod that has the volume mounted. It appends its input to a file there.
type pod struct {
	*exec.Cmd
	input  io.Writer
	cgroup freezer.Pod
}

func (d *twoDisks) startPod(cgroup string) pod {
	container := filepath.Join(cgroup, "container")
	must(d.t, os.MkdirAll(container, 0o755))
	const script = `echo $$ >"$1/cgroup.procs"; mount --bind "$2" "$3"; exec cat >>"$3/rows"`
	cmd := exec.Command("unshare", "--mount", "sh", "-ec", script, "sh", container, d.sender.volume(), d.t.TempDir())
	input, err := cmd.StdinPipe()
	must(d.t, err, cmd.Start())
	_, uid, _ := strings.Cut(strings.TrimSuffix(filepath.Base(cgroup), ".slice"), "pod")
	found, err := d.machine.freezer().Find(strings.ReplaceAll(uid, "_", "-"))
	must(d.t, err)
	d.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		must(d.t, d.machine.freezer().Release(d.fence.holder(), found))
		_ = cmd.Wait()
		for _, dir := range []string{container, cgroup} {
			must(d.t, poll.Until(context.Background(), time.Minute, func(context.Context) error { return os.Remove(dir) }))
		}
	})
	return pod{cmd, input, found}
}

func (d *twoDisks) rows() string {
	text, _ := os.ReadFile(d.sender.volume() + "/rows")
	return string(text)
}

// expectWriting lets the fence act, and waits until the pod has written a row.
func (d *twoDisks) expectWriting(p pod, row string) {
	d.t.Helper()
	must(d.t, d.fence.enforce(d.t.Context()), d.sources.CheckMount(d.sender.volume()), d.fence.problem())
	fmt.Fprint(p.input, row)
	d.await(func() error {
		if !strings.HasSuffix(d.rows(), row) {
			return fmt.Errorf("the pod has written %q", d.rows())
		}
		return nil
	})
}

func (d *twoDisks) loseLease(p pod) {
	d.t.Helper()
	d.cutOff.Store(true)
	d.clock += standby.LeaseTime
	_ = d.lease.Renew(d.t.Context(), true)
	d.await(func() error { return d.fence.enforce(d.t.Context()) })
	must(d.t, d.machine.freezer().CheckFrozen(p.cgroup))
	if d.sources.CheckMount(d.sender.volume()) == nil || d.fence.problem() == nil {
		d.t.Fatal("without a lease, pods can start, or nothing is reported")
	}
}

func (d *twoDisks) reconnect() {
	d.cutOff.Store(false)
	must(d.t, d.lease.Renew(d.t.Context(), true))
}

func TestPodsWriteOnlyWithLease(t *testing.T) {
	t.Parallel()
	for version, name := range map[string]string{
		"cgroup":  "pod" + string(uuid.NewUUID()),
		"cgroup2": "test-pod" + strings.ReplaceAll(string(uuid.NewUUID()), "-", "_") + ".slice",
	} {
		t.Run(version, func(t *testing.T) {
			cgroups, root := mountCgroups(t, version)
			d := newTwoDisks(t, cgroups)
			p := d.startPod(filepath.Join(root, name))
			d.reconnect()
			d.expectWriting(p, "armed,")
			d.loseLease(p)
			d.reconnect()
			d.expectWriting(p, "thawed,")
			d.loseLease(p)
			must(t, Resume(t.Context(), d.machine, "shop/data", func(standby.Pair) error { return nil }))
			d.expectWriting(p, "resumed,")
			d.reconnect()
			d.expectWriting(p, "armed again,")

			d.loseLease(p)
			fmt.Fprint(p.input, "too late")
			d.record.Apply(standby.Change{To: standby.Promoted, Version: d.record.Version})
			d.reconnect()
			d.await(func() error { return d.fence.enforce(t.Context()) })
			if err := p.Wait(); fmt.Sprint(err) != "signal: killed" || strings.Contains(d.rows(), "too late") {
				t.Errorf("after the promotion, the pod has ended with %v and the rows %q", err, d.rows())
			}
		})
	}
}

func TestStopSendsLastCopyAndFreesRecord(t *testing.T) {
	t.Parallel()
	cgroups, root := mountCgroups(t, "cgroup2")
	d := newTwoDisks(t, cgroups)
	p := d.startPod(filepath.Join(root, "pod"+string(uuid.NewUUID())))
	d.copy()
	d.reconnect()
	d.expectWriting(p, "last")

	d.cutOff.Store(true)
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	d.stop(impatient)
	d.await(func() error { return d.machine.freezer().CheckFrozen(p.cgroup) })

	d.cutOff.Store(false)
	d.sender.result.Store(&result{current: time.Now()})
	d.stop(t.Context())
	d.expectOnStandby("rows", []byte("last"))
	d.clock += time.Hour
	d.expectWriting(p, "without kelp")
	if d.record.State != standby.Free {
		t.Errorf("the record is %s", d.record.State)
	}
}

func TestStartFencesPodOfInterruptedBackup(t *testing.T) {
	t.Parallel()
	cgroups, root := mountCgroups(t, "cgroup2")
	d := newTwoDisks(t, cgroups)
	p := d.startPod(filepath.Join(root, "pod"+string(uuid.NewUUID())))
	d.reconnect()
	d.expectWriting(p, "armed")
	f := d.machine.freezer()
	backup := freezer.Holder{Kind: freezer.Backup, ID: "crashed"}
	d.await(func() error { return f.Hold(backup, p.cgroup) })

	New(d.machine).FenceNow(t.Context())
	must(t, f.Release(backup), New(d.machine).liftOrphans(), f.CheckFrozen(p.cgroup))

	// At another start, the disk is from before the pair.
	must(t, os.RemoveAll(d.file("")), New(d.machine).liftOrphans())
	if err := p.Wait(); fmt.Sprint(err) != "signal: killed" {
		t.Errorf("the pod of a forgotten fence has ended with %v", err)
	}
}
