package preflight

import (
	"errors"
	"io/fs"
	"os"
	"strings"
)

// checkKernelLog reports that the kubelet cannot open the device from which it reads OOM kills. In a
// user namespace it can run without. uidMap is the content of /proc/self/uid_map.
func checkKernelLog(device, uidMap string) []Finding {
	file, err := os.Open(device)
	if err == nil {
		_ = file.Close()
		return nil
	}
	f := failure("kernel log", "the kubelet needs the kernel's log: "+err.Error(), "in a container such as LXC, pass this device in from the host")
	inUserNamespace := uidMap != "" && !strings.HasSuffix(uidMap, " 4294967295")
	switch {
	case inUserNamespace:
		f.Level = Warning
		f.Next = []string{fixOf(f) + ", or use the feature gate KubeletInUserNamespace"}
	case errors.Is(err, fs.ErrNotExist):
		f.Command = "mknod -m 644 " + device + " c 1 11"
	}
	return []Finding{f}
}
