package volumedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The lines follow proc_pid_mountinfo(5). The disk 8:16 has the volumes in its directory /kelp.
func TestMountsOfVolumeOrItsPartsCountAsUse(t *testing.T) {
	t.Parallel()
	const volume = "/kelp/" + staged
	for name, c := range map[string]struct{ host, container, want string }{
		"no mount":          {},
		"container":         {container: "8:16 " + volume + " /data", want: "process 7 (postgres) has it at /data"},
		"subPath":           {container: "8:16 " + volume + `/my\040dir /data`, want: "process 7"},
		"kubelet":           {host: "8:16 " + volume + " /var/lib/kubelet/pods/1", want: "mounted at /var/lib/kubelet/pods/1"},
		"copy of a service": {host: "8:16 " + volume + " /pods/1", container: "8:16 " + volume + " /pods/1", want: "it is mounted at /pods/1"},
		"parent":            {container: "8:16 /kelp /host"},
		"longer name":       {container: "8:16 " + volume + "-2 /data"},
		"other file system": {container: "8:1 " + volume + " /data"},
	} {
		proc := t.TempDir()
		storage, err := filepath.EvalSymlinks(t.TempDir())
		must(t, err, os.Mkdir(filepath.Join(storage, staged), 0o700), os.Mkdir(proc+"/8", 0o700)) // process 8 has exited
		for process, mounts := range map[string][]string{"self": {"8:1 / /", "8:16 /kelp " + storage, c.host}, "7": {"0:50 / /", c.container}} {
			var text strings.Builder
			for _, m := range mounts {
				if m != "" {
					fmt.Fprintf(&text, "30 1 %s rw - ext4 /dev/sd rw\n", m)
				}
			}
			dir := filepath.Join(proc, process)
			must(t, os.Mkdir(dir, 0o700), os.WriteFile(dir+"/mountinfo", []byte(text.String()), 0o600), os.WriteFile(dir+"/comm", []byte("postgres\n"), 0o600))
		}
		err = checkUnmounted(proc, filepath.Join(storage, staged))
		if errors.Is(err, ErrInUse) != (c.want != "") || (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: the error is %v, want %q", name, err, c.want)
		}
	}
}

func TestUnreadableMountsDoNotCountAsUnused(t *testing.T) {
	t.Parallel()
	if err := checkUnmounted(t.TempDir(), t.TempDir()); err == nil {
		t.Error("the directory counts as unused")
	}
}
