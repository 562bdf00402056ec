package podlogs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// Setting is the path of the setting that a Keeper applies.
const Setting = "podLogs.disable"

// logName matches the files that the runtime has written, also after their rotation, but not their compressed copies.
var logName = regexp.MustCompile(`^[0-9]+\.log(\.[0-9]{8}-[0-9]{6})?$`)

// Kubelet is what a Keeper needs of the kubelet.
type Kubelet struct {
	// LogDir has a directory NAMESPACE_NAME_UID for each pod.
	LogDir string
	Pods   func() []*corev1.Pod
}

// root is beside the logs of the kubelet, because a hard link cannot leave its file system.
func (k Kubelet) root() string { return filepath.Join(filepath.Dir(k.LogDir), "kelp", "pods") }

func (k Kubelet) dirOf(pod *corev1.Pod) string {
	return filepath.Join(k.LogDir, pod.Namespace+"_"+pod.Name+"_"+string(pod.UID))
}

// Keeper keeps the logs of one node. It is safe for concurrent use.
type Keeper struct {
	kubelet  atomic.Pointer[Kubelet] // nil until it has started
	disabled atomic.Bool
	changed  wakeup.Signal
	// released is the cost of the files that the kubelet has deleted since the last sweep.
	released atomic.Int64
	// linking keeps a sweep from removing the directory of a new link.
	linking sync.Mutex
}

// NewKeeper returns a Keeper that waits for Attach.
func NewKeeper(cfg config.Config) *Keeper {
	k := &Keeper{changed: wakeup.New()}
	k.disabled.Store(cfg.PodLogs.Disable)
	return k
}

// Apply applies Setting. If that turns the Keeper off, it deletes what it has kept.
func (k *Keeper) Apply(_ context.Context, cfg config.Config) error {
	k.disabled.Store(cfg.PodLogs.Disable)
	k.changed.Send()
	return nil
}

// Attach makes the Keeper work for a kubelet that is about to start.
func (k *Keeper) Attach(kubelet Kubelet) {
	kubelet.LogDir = filepath.Clean(kubelet.LogDir)
	k.kubelet.Store(&kubelet)
	k.changed.Send()
}

// Keep keeps the logs at a path, which is a file of a container or the directory of a pod. It ignores other paths.
// With isLeaving, the kubelet is about to delete the path.
func (k *Keeper) Keep(path string, isLeaving bool) error {
	kubelet := k.kubelet.Load()
	if kubelet == nil || k.disabled.Load() {
		return nil
	}
	rest, isLog := strings.CutPrefix(path, kubelet.LogDir+"/")
	if !isLog {
		return nil
	}
	podDir, _, _ := strings.Cut(rest, "/")
	err := k.link(path, isLeaving, sync.OnceValue(func() string { return kubelet.prefixFor(podDir) }))
	if isLeaving {
		k.changed.Send()
	}
	return err
}

// prefixFor returns "" for a pod that is neither known nor has kept files.
func (k Kubelet) prefixFor(podDir string) string {
	for _, pod := range k.Pods() {
		if filepath.Base(k.dirOf(pod)) == podDir {
			return prefixOf(k.root(), pod)
		}
	}
	parts := strings.Split(podDir, "_")
	if len(parts) != 3 {
		return ""
	}
	earlier, _ := filepath.Glob(filepath.Join(k.root(), parts[0], "*", "*", parts[1], "*_"+parts[2]+"_*")) // a name is no bad pattern
	if len(earlier) == 0 {
		return ""
	}
	file, _ := parsePath(earlier[0])
	return file.prefix
}

// keepRunning keeps the current files of the pods in a namespace, or of all pods. These may have started while kelp kept
// no logs, or have a new file since a rotation.
func (k *Keeper) keepRunning(kubelet *Kubelet, namespace string) (err error) {
	for _, pod := range kubelet.Pods() {
		if namespace == "" || pod.Namespace == namespace {
			err = errors.Join(err, k.link(kubelet.dirOf(pod), false, func() string { return prefixOf(kubelet.root(), pod) }))
		}
	}
	return err
}

// link gives each log file at or below a path its second name.
func (k *Keeper) link(path string, isLeaving bool, prefix func() string) error {
	k.linking.Lock()
	defer k.linking.Unlock()
	return filepath.Walk(path, func(file string, info fs.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() || !logName.MatchString(info.Name()) {
			return unlessGone(err)
		}
		if isLeaving {
			k.released.Add(costOf(info))
		}
		if isShared(info) || prefix() == "" {
			return nil
		}
		kept := fmt.Sprintf("%s%s_%d.log", prefix(), filepath.Base(filepath.Dir(file)), info.Sys().(*syscall.Stat_t).Ino)
		if err := os.MkdirAll(filepath.Dir(kept), 0o700); err != nil {
			return fmt.Errorf("keep log: %w", err)
		}
		if err := unlessGone(os.Link(file, kept)); err != nil {
			return fmt.Errorf("keep log: %w", err)
		}
		return nil
	})
}

// isShared reports whether a file has both its names, so that deleting one frees nothing.
func isShared(info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink > 1 }

func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
