package kubelet

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/volume"
	"k8s.io/kubernetes/pkg/volume/hostpath"
	"k8s.io/kubernetes/pkg/volume/local"
	"k8s.io/kubernetes/pkg/volume/util/hostutil"
	"k8s.io/mount-utils"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// plainHost is as much of a kubelet as host paths need.
type plainHost struct {
	volume.VolumeHost
	volume.KubeletVolumeHost
}

func (plainHost) GetMounter() mount.Interface     { return nil }
func (plainHost) GetHostUtil() hostutil.HostUtils { return hostutil.NewHostUtil() }

func TestKubeletNeverCreatesDirectoryOfVolume(t *testing.T) {
	t.Parallel()
	storage := filepath.Join(t.TempDir(), "storage")
	dir := filepath.Join(storage, "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_data")
	plugins := slices.Concat(hostpath.ProbeVolumePlugins(volume.VolumeConfig{}), local.ProbeVolumePlugins())
	if err := guardVolumes(t.Context(), plugins, newVolumeWaits(volumedir.Guard{Paths: config.Paths{LocalStorage: storage}}.Check, &writers{}, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	hostPaths, localVolumes := plugins[0], plugins[1]
	if err := hostPaths.Init(plainHost{}); err != nil {
		t.Fatal(err)
	}
	orCreate := func(path string) *corev1.HostPathVolumeSource {
		return &corev1.HostPathVolumeSource{Path: path, Type: ptr.To(corev1.HostPathDirectoryOrCreate)}
	}
	persistent := func(source corev1.PersistentVolumeSource) *volume.Spec {
		return volume.NewSpecFromPersistentVolume(&corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{PersistentVolumeSource: source}}, false)
	}
	inline := func(path string) *volume.Spec {
		return volume.NewSpecFromVolume(&corev1.Volume{VolumeSource: corev1.VolumeSource{HostPath: orCreate(path)}})
	}
	earlier := persistent(corev1.PersistentVolumeSource{HostPath: orCreate(dir)})
	for spec, plugin := range map[*volume.Spec]volume.VolumePlugin{
		earlier: hostPaths, inline(dir + "/dumps"): hostPaths,
		persistent(corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: dir}}): localVolumes,
	} {
		if _, err := plugin.NewMounter(spec, &corev1.Pod{}); err == nil || !strings.Contains(err.Error(), dir+" is missing") {
			t.Errorf("%s: got %v", plugin.GetPluginName(), err)
		}
	}
	if _, err := hostPaths.NewMounter(inline(storage+"/mine"), &corev1.Pod{}); err != nil {
		t.Errorf("a path of the user was rejected: %v", err)
	}

	if err := os.MkdirAll(filepath.Join(dir, "rows"), 0o700); err != nil {
		t.Fatal(err)
	}
	mounter, err := hostPaths.NewMounter(earlier, &corev1.Pod{})
	if err != nil || mounter.GetPath() != dir {
		t.Fatalf("a volume without a marker was rejected: %v", err)
	}
	if _, err := os.Stat(volumedir.Marker(dir)); err != nil {
		t.Errorf("the volume got no marker: %v", err)
	}
	if err := os.RemoveAll(storage); err != nil {
		t.Fatal(err)
	}
	if path := mounter.GetPath(); path != "" {
		t.Errorf("a container that restarts gets the missing path %s", path)
	}
}
