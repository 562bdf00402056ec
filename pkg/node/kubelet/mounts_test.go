package kubelet

import (
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestRootShared(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		mountinfo string
		want      bool
	}{
		"systemd":         {"22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n23 22 0:5 / /proc rw - proc proc rw\n", true},
		"OpenRC":          {"22 1 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n23 22 0:5 / /run rw shared:2 - tmpfs tmpfs rw\n", false},
		"a namespace":     {"22 1 8:1 / / rw master:1 - ext4 /dev/sda1 rw\n", false},
		"both":            {"22 1 8:1 / / rw shared:7 master:1 - ext4 /dev/sda1 rw\n", true},
		"covered by more": {"1 1 0:1 / / rw shared:1 - rootfs rootfs rw\n22 1 8:1 / / rw - ext4 /dev/sda1 rw\n", false},
		"nothing":         {"", false},
	} {
		mounts, err := mountinfo.GetMountsFromReader(strings.NewReader(c.mountinfo), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := rootShared(mounts); got != c.want {
			t.Errorf("%s: shared is %t", name, got)
		}
	}
}
