package supportbundle

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/child"
)

const (
	// commandTimeout limits one command.
	commandTimeout = 15 * time.Second
	// maxOutput is the number of bytes that are kept from the end of a command's output.
	maxOutput = 8 << 20
	// unitProperties does not include the environment, which may contain secrets.
	unitProperties = "FragmentPath,DropInPaths,ActiveState,SubState,Result,NRestarts,ExecMainStartTimestamp,ExecMainStatus,MemoryCurrent,TasksCurrent,LimitNOFILE"
	// podLogDir is where the kubelet stores the logs of containers.
	podLogDir = "/var/log/pods"
)

// addMachine adds files of the kernel and the output of diagnostic commands.
func (b *bundle) addMachine(ctx context.Context, e observe.Evidence, kelp string) {
	for _, path := range []string{"/etc/os-release", "/proc/version", "/proc/cmdline", "/proc/meminfo", "/proc/loadavg", "/proc/self/mountinfo", "/proc/sys/fs/file-nr"} {
		text, err := os.ReadFile(path)
		if err != nil {
			text = fmt.Append(nil, err, "\n")
		}
		b.add("machine/"+strings.ReplaceAll(strings.TrimPrefix(path, "/"), "/", "-"), string(text))
	}
	for name, command := range commands(e, kelp) {
		b.add("machine/"+name+".txt", output(ctx, command))
	}
}

// commands returns the diagnostic commands by name. ps does not list arguments, which may contain
// passwords.
func commands(e observe.Evidence, kelp string) map[string][]string {
	list := map[string][]string{
		"disk":       {"df", "-hT"},
		"inodes":     {"df", "-i"},
		"usage":      {"du", "-xh", "-d", "2", e.Config.DataDir},
		"addresses":  {"ip", "-d", "address"},
		"routes":     {"ip", "route", "show", "table", "all"},
		"routes6":    {"ip", "-6", "route"},
		"rules":      {"ip", "rule"},
		"neighbours": {"ip", "neighbour"},
		"nft":        {"nft", "list", "ruleset"},
		"iptables":   {"iptables-save"},
		"sockets":    {"ss", "-tulpn"},
		"processes":  {"ps", "-eo", "pid,ppid,rss,pcpu,etime,stat,comm"},
		"kernel":     {"journalctl", "--dmesg", "--lines=500", "--no-pager"},
		"time":       {"timedatectl"},
	}
	if kelp != "" {
		list["containers"] = []string{kelp, "crictl", "ps", "-a"}
		list["sandboxes"] = []string{kelp, "crictl", "pods"}
		list["images"] = []string{kelp, "crictl", "images"}
	}
	if e.Unit.Name != "" {
		list["journal"] = []string{"journalctl", "--unit=" + e.Unit.Name, "--lines=5000", "--no-pager", "--output=short-precise"}
		list["unit"] = []string{"systemctl", "show", e.Unit.Name, "--property=" + unitProperties}
	}
	return list
}

// output returns the output of a command, followed by its error.
func output(ctx context.Context, command []string) string {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	cmd := child.Command(ctx, command[0], command[1:]...)
	text, err := cmd.CombinedOutput()
	text = text[max(0, len(text)-maxOutput):]
	if err != nil {
		return fmt.Sprintf("%s%s: %v\n", text, strings.Join(command, " "), err)
	}
	return string(text)
}

// addLogFiles adds the logs of this machine's pods in kube-system from the disk. It is used when
// the API server is unreachable, and on agents, which cannot read logs from it.
func (b *bundle) addLogFiles(cfg config.Config) {
	if cfg.Components.DisableAgent {
		return
	}
	files, err := filepath.Glob(filepath.Join(podLogDir, "kube-system_*", "*", "*.log"))
	if err != nil {
		return // impossible: the pattern is constant
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // rotated in the meantime
		}
		name := strings.TrimPrefix(file, podLogDir+"/")
		b.add(filepath.Join("logs", name), string(text[max(0, len(text)-maxLogBytes):]))
	}
}
