package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

func TestLeftoverMountOfKubeletIsRemoved(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	root := t.TempDir()
	starting := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "starting", UID: "starting"}}
	ended := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "ended", UID: "ended"}, Status: corev1.PodStatus{Phase: corev1.PodFailed}}
	api := fake.NewSimpleClientset(starting, ended)
	m := Machine{Name: "one", Paths: config.Paths{LocalStorage: root + "/storage", KubeletRoot: root + "/kubelet"}}
	mountOf := func(pod string) string {
		return m.Paths.KubeletRoot + "/pods/" + pod + "/volumes/kubernetes.io~local-volume/pv"
	}
	for _, pod := range []string{"starting", "ended", "deleted"} {
		dir := filepath.Join(m.Paths.LocalStorage, volumedir.Name("pvc-"+string(uuid.NewUUID()), "shop", pod))
		must(t, os.MkdirAll(dir, 0o777), os.MkdirAll(mountOf(pod), 0o700), unix.Mount(dir, mountOf(pod), "", unix.MS_BIND, ""))
		t.Cleanup(func() { _ = unix.Unmount(mountOf(pod), unix.MNT_DETACH) })
	}
	expectMounted := func(want ...string) {
		t.Helper()
		for _, pod := range []string{"starting", "ended", "deleted"} {
			if mounted, err := mountinfo.Mounted(mountOf(pod)); err != nil || mounted != slices.Contains(want, pod) {
				t.Errorf("the volume of pod %s is mounted: %t, %v", pod, mounted, err)
			}
		}
	}

	m.API = func() (kubernetes.Interface, error) { return nil, errors.New("no server") }
	if m.checkMounts(t.Context()) == nil {
		t.Error("without the API, the check has succeeded")
	}
	expectMounted("starting", "ended", "deleted")
	m.API = func() (kubernetes.Interface, error) { return api, nil }
	must(t, m.checkMounts(t.Context()))
	expectMounted("starting")
}
