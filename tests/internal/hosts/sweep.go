package hosts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// processStamp identifies this process by its ID and start time, because the kernel reuses IDs.
func processStamp() string { return fmt.Sprintf("%d %s", os.Getpid(), startTime(os.Getpid())) }

// startTime returns field 22 of /proc/PID/stat, or "" if the process does not exist.
func startTime(pid int) string {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	_, after, _ := bytes.Cut(stat, []byte(") ")) // the process name may contain spaces
	fields := strings.Fields(string(after))
	if len(fields) < 20 {
		return ""
	}
	return fields[19]
}

// sweep removes the labs in base whose process has exited.
func sweep(ctx context.Context, base string) error {
	labs, err := filepath.Glob(filepath.Join(base, "lab*"))
	if err != nil {
		return fmt.Errorf("list labs: %w", err)
	}
	var errs []error
	for _, dir := range labs {
		if !ownerRuns(dir) {
			errs = append(errs, removeLab(ctx, dir))
		}
	}
	return errors.Join(errs...)
}

func ownerRuns(dir string) bool {
	var pid int
	var start string
	stamp, err := os.ReadFile(filepath.Join(dir, "owner"))
	if err != nil {
		return false
	}
	if _, err := fmt.Sscanf(string(stamp), "%d %s", &pid, &start); err != nil {
		return false
	}
	return start != "" && startTime(pid) == start
}

// removeLab kills the processes of a lab, and removes its cgroups, network namespace and directory,
// as far as they exist.
func removeLab(ctx context.Context, dir string) error {
	name := "kelp-" + filepath.Base(dir)
	if err := removeCgroups(ctx, name); err != nil {
		return err
	}
	if _, err := os.Stat("/run/netns/" + name); err == nil {
		if err := run(ctx, "ip", "netns", "del", name); err != nil {
			return err
		}
	}
	// Mounts of hosts are in other namespaces. An unexpected one here could make rm delete other
	// files.
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return fmt.Errorf("read mounts: %w", err)
	}
	if bytes.Contains(mounts, []byte(" "+dir+"/")) {
		return fmt.Errorf("something is mounted under %s: unmount it", dir)
	}
	// rm reports files that it cannot delete, such as immutable ones.
	if out, err := exec.CommandContext(ctx, "rm", "-rf", "--one-file-system", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("remove %s: %w: %s", dir, err, out)
	}
	return nil
}
