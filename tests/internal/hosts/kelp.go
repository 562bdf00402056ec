package hosts

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/packaging"
)

// KelpPath is the path of the binary under test on hosts.
const KelpPath = "/usr/local/bin/kelp"

// Unit returns the systemd unit for the command server or agent. Unlike the packaged one, it does
// not restart kelp, so that tests notice failures.
func Unit(command string) string {
	return strings.ReplaceAll(packagedUnit(command), "Restart=always", "Restart=no")
}

// packagedUnit returns the packaged unit for the command server or agent.
func packagedUnit(command string) string {
	name := "kelp.service"
	if command == "agent" {
		name = "kelp-agent.service"
	}
	text, err := packaging.FS.ReadFile(name)
	if err != nil {
		panic(err) // impossible: the file is in this binary
	}
	// On test hosts, the unit is always called kelp.service.
	return strings.ReplaceAll(string(text), "Conflicts=", "#Conflicts=")
}

// checkout returns the root of the repository that contains the working directory.
func checkout() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("find checkout: %w", err)
	}
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir, nil
}

// Binary returns the path of the binary under test: $KELP_BIN, or bin/kelp in the checkout.
func Binary() (string, error) {
	path := os.Getenv("KELP_BIN")
	if path == "" {
		dir, err := checkout()
		if err != nil {
			return "", err
		}
		path = filepath.Join(dir, "bin", "kelp")
	}
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("find the binary under test (make build creates it): %w", err)
	}
	return path, nil
}

// Share copies a file into the lab and returns the path of the copy, for Spec.Bind. Builds during
// the tests do not change it.
func (l *Lab) Share(path string) (string, error) {
	from, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("share %s with the lab: %w", path, err)
	}
	defer func() { _ = from.Close() }()
	// Each call has its own copy, because a host may be running an earlier one.
	dir, err := os.MkdirTemp(l.Dir, "shared")
	if err != nil {
		return "", fmt.Errorf("share %s with the lab: %w", path, err)
	}
	copied := filepath.Join(dir, filepath.Base(path))
	to, err := os.OpenFile(copied, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o755)
	if err != nil {
		return "", fmt.Errorf("share %s with the lab: %w", path, err)
	}
	if _, err := io.Copy(to, from); err != nil {
		_ = to.Close()
		return "", fmt.Errorf("share %s with the lab: %w", path, err)
	}
	return copied, to.Close()
}

// CopyIn copies a file or directory of the machine to the host and follows links. The path on the
// host must be below /var/lib/kelp or /var/lib/kubelet.
func (h *Host) CopyIn(ctx context.Context, machine, path string) error {
	for dir, mounted := range onDisk {
		if rest, ok := strings.CutPrefix(path, mounted+"/"); ok {
			to := filepath.Join(h.dir, dir, rest)
			if h.hasLoopDevice() {
				to = h.inside(path)
			}
			if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
				return fmt.Errorf("copy %s into host %s: %w", machine, h.Name, err)
			}
			return run(ctx, "sh", "-euc", `cp -RL "$1" "$2.copying"; mv -T "$2.copying" "$2"`, "sh", machine, to)
		}
	}
	return fmt.Errorf("copy %s into host %s: %s is not below /var/lib/kelp or /var/lib/kubelet", machine, h.Name, path)
}

// InstallKelp writes the configuration and the unit for the command server or agent, but does not
// start it.
func (h *Host) InstallKelp(ctx context.Context, command, config string) error {
	return h.install(ctx, Unit(command), config)
}

func (h *Host) install(ctx context.Context, unit, config string) error {
	if err := h.WriteFile(ctx, "/etc/kelp/config.yaml", config); err != nil {
		return err
	}
	if err := h.WriteFile(ctx, "/etc/systemd/system/kelp.service", unit); err != nil {
		return err
	}
	_, err := h.Run(ctx, "systemctl", "daemon-reload")
	return err
}

// StartKelp starts the unit and waits until kelp is ready. It returns how long that took.
func (h *Host) StartKelp(ctx context.Context) (time.Duration, error) {
	took, err := h.systemctl(ctx, "start")
	if err == nil && allHaveCrun() {
		err = h.checkChoseCrun(ctx)
	}
	return took, err
}

// StopKelp stops the unit and returns how long that took.
func (h *Host) StopKelp(ctx context.Context) (time.Duration, error) {
	return h.systemctl(ctx, "stop")
}

func (h *Host) systemctl(ctx context.Context, verb string) (time.Duration, error) {
	started := time.Now()
	if _, err := h.Run(ctx, "systemctl", verb, "kelp"); err != nil {
		return 0, fmt.Errorf("%s kelp: %w", verb, err)
	}
	return time.Since(started), nil
}

// Kubectl runs kelp kubectl on the host.
func (h *Host) Kubectl(ctx context.Context, args ...string) (string, error) {
	return h.Run(ctx, append([]string{KelpPath, "kubectl"}, args...)...)
}

// Dump writes the status, events and logs of the host, as far as they are available.
func (h *Host) Dump(ctx context.Context, w io.Writer) {
	for _, args := range [][]string{
		{KelpPath, "status", "--components"},
		{KelpPath, "kubectl", "--request-timeout=5s", "get", "nodes,pods", "-A", "-o", "wide"},
		{KelpPath, "kubectl", "--request-timeout=5s", "get", "events", "-A", "--sort-by=.lastTimestamp"},
		{KelpPath, "kubectl", "--request-timeout=5s", "logs", "--namespace=kube-system", "--selector=k8s-app=kube-dns", "--tail=20", "--timestamps"},
		{KelpPath, "kubectl", "--request-timeout=5s", "logs", "--namespace=kelp-gateway", "--selector=app.kubernetes.io/name=gateway", "--tail=30", "--timestamps"},
		{"journalctl", "--unit=kelp", "--lines=150", "--no-pager", "--output=short-precise"},
	} {
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		r, err := h.Exec(ctx, "", args...)
		cancel()
		lines := strings.Split(strings.TrimSpace(r.Stdout+r.Stderr), "\n")
		if args[0] != "journalctl" && len(lines) > 60 {
			lines = lines[len(lines)-60:]
		}
		for i, line := range lines {
			lines[i] = line[:min(len(line), 400)]
		}
		_, _ = fmt.Fprintf(w, "--- %s: %s (exit status %d, %v)\n%s\n", h.Name, strings.Join(args, " "), r.Code, err, strings.Join(lines, "\n"))
	}
}
