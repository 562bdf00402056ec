package volumedir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

func TestPodsStartOnEmptyStaticVolumeOnlyIfNoDataIsGone(t *testing.T) {
	t.Parallel()
	for _, script := range []string{
		"starts starts write starts delete starts", // as in any Kubernetes
		"recover waits mkdir waits write starts",
		"follow waits",
		"recover waits mkdir accept starts starts",
		"recover bind starts",
		"mkdir starts recover starts",
		"mkdir starts write note recover delete mkdir waits",
		"include starts write note delete waits begin release waits",
		"elsewhere waits mkdir accept starts starts",
		"begin waits release starts",
		"recover begin release waits",
	} {
		data, dir := t.TempDir(), t.TempDir()+"/photos"
		g := Guard{config.Paths{LocalStorage: data + "/storage", Epoch: data + "/epoch", Generation: data + "/generation"}, "here"}
		s, epoch := Static{dir, At(g.Paths.LocalStorage)}, fencing.Epoch{ID: "new", At: time.Unix(100, 0)}
		pv := &corev1.PersistentVolume{}
		pv.Spec.HostPath, pv.CreationTimestamp = &corev1.HostPathVolumeSource{Path: dir}, metav1.Unix(50, 0)
		for i, step := range strings.Fields(script) {
			var err error
			switch step {
			case "starts", "waits":
				if _, refusal := g.Check(t.Context(), dir, pv); (refusal == nil) != (step == "starts") || exists(filepath.Join(dir, acceptFile)) {
					t.Errorf("%s: step %d: %v", script, i+1, refusal)
				}
			case "mkdir":
				err = os.MkdirAll(dir+"/lost+found", 0o700)
			case "write":
				err = os.MkdirAll(dir+"/album", 0o700)
			case "delete":
				err = os.RemoveAll(dir)
			case "accept":
				err = touch(filepath.Join(dir, acceptFile))
			case "note":
				s.storage.NoteStaticData()
			case "recover":
				err = epoch.Write(g.Paths.Epoch)
			case "follow":
				err = epoch.Write(g.Paths.Generation)
			case "bind":
				pv.Status.LastPhaseTransitionTime = new(metav1.Unix(150, 0))
			case "include":
				pv.Annotations = map[string]string{StaticAnnotation: "here"}
			case "elsewhere":
				pv.Annotations = map[string]string{StaticAnnotation: "there"}
			case "begin":
				_, err = s.Begin(t.Context(), "id")
			case "release":
				err = s.Release(t.Context())
			}
			if err != nil {
				t.Fatal(script, err)
			}
		}
	}
}

func TestStaticVolumeIsNeitherLinkNorDataOfKelp(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if err := errors.Join(os.Mkdir(root+"/real", 0o700), os.Symlink("real", root+"/link")); err != nil {
		t.Fatal(err)
	}
	for path, ok := range map[string]bool{"/real/new": true, "": false, "/kelp/server": false, "/link": false, "/link/new": false, "/real/../kelp": false} {
		if _, err := At(root + "/kelp/storage").Static(root + path); (err == nil) != ok {
			t.Errorf("%q: %v", path, err)
		}
	}
}
