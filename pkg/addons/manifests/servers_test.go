package manifests

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// wantStates compares the states of all Addons with NAME=STATE.
func (f *fixture) wantStates(want ...string) {
	f.t.Helper()
	var got []string
	for name, a := range f.cluster.stored {
		got = append(got, name+"="+string(a.State))
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		f.t.Errorf("addons (-want +got):\n%s", diff)
	}
}

func TestServerDoesNotPruneObjectsOfOtherServers(t *testing.T) {
	one := newFixture(t)
	two := one.server("two")
	one.write("web.yaml", "Namespace/shop=1", "ConfigMap/a=1", "ConfigMap/both=1")
	two.write("web.yaml", "ConfigMap/b=1", "ConfigMap/both=1")
	for range 2 {
		one.pass()
		two.pass()
	}
	one.wantObjects("ConfigMap a=1", "ConfigMap b=1", "ConfigMap both=1", "Namespace shop=1")
	one.wantStates("web.one=Applied", "web.two=Applied")

	one.write("web.yaml")
	one.pass()
	one.wantObjects("ConfigMap b=1", "ConfigMap both=1")
	two.write("web.yaml", "ConfigMap/b=1")
	two.pass()
	one.wantObjects("ConfigMap b=1")
}

func TestNamespaceWithObjectsOfOtherFilesIsKept(t *testing.T) {
	one := newFixture(t)
	two := one.server("two")
	one.write("shop.yaml", "Namespace/default=1", "ConfigMap/a=1")
	two.write("web.yaml", "ConfigMap/b=1")
	one.pass()
	two.pass()
	one.write("shop.yaml", "ConfigMap/a=1")
	one.pass()
	one.wantObjects("ConfigMap a=1", "ConfigMap b=1", "Namespace default=1")
	two.write("web.yaml")
	two.pass()
	one.write("shop.yaml")
	one.pass()
	one.wantObjects()
}

func TestNewDirectoryPrunesNothing(t *testing.T) {
	old := newFixture(t)
	old.write("web.yaml", "ConfigMap/a=1", "PersistentVolumeClaim/data=1")
	old.write("db.yaml", "ConfigMap/b=1")
	old.pass()

	restored := old.server("one") // the same name on a new machine
	restored.pass()
	restored.wantObjects("ConfigMap a=1", "ConfigMap b=1", "PersistentVolumeClaim data=1")
	restored.wantStates("db.one=Orphaned", "web.one=Orphaned")
	restored.pass()
	restored.wantReports()

	// An older version of the file does not prune the objects that it lacks.
	restored.write("web.yaml", "ConfigMap/a=0")
	restored.pass()
	restored.restart()
	restored.pass()
	restored.wantObjects("ConfigMap a=0", "ConfigMap b=1", "PersistentVolumeClaim data=1")
	restored.wantStates("db.one=Orphaned", "web.one=Applied")
	restored.write("web.yaml")
	restored.pass()
	restored.wantObjects("ConfigMap b=1", "PersistentVolumeClaim data=1")
}

func TestNothingIsPrunedAfterARestore(t *testing.T) {
	f := newFixture(t)
	f.write("cut.yaml", "ConfigMap/a=1", "PersistentVolumeClaim/a=1")
	f.write("deleted.yaml", "PersistentVolumeClaim/b=1")
	f.pass()
	snapshot := [2]map[string]any{{}, {}}
	for k, v := range f.cluster.objects {
		snapshot[0][k] = v
	}
	for k, v := range f.cluster.stored {
		snapshot[1][k] = v
	}
	f.write("cut.yaml", "ConfigMap/a=1")
	f.write("deleted.yaml")
	f.pass()
	f.wantObjects("ConfigMap a=1")

	for k, v := range snapshot[0] {
		f.cluster.objects[k] = v.(string)
	}
	for k, v := range snapshot[1] {
		f.cluster.stored[k] = v.(Addon)
	}
	if err := os.MkdirAll(filepath.Dir(f.cfg.Paths().Epoch), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := (fencing.Epoch{Number: 1, ID: "restored"}).Write(f.cfg.Paths().Epoch); err != nil {
		t.Fatal(err)
	}
	f.restart()
	f.pass()
	f.wantObjects("ConfigMap a=1", "PersistentVolumeClaim a=1", "PersistentVolumeClaim b=1")
	f.wantStates("cut.one=Applied", "deleted.one=Orphaned")
}

func TestUnavailableFileDoesNotCountAsDeleted(t *testing.T) {
	for name, lose := range map[string]func(f *fixture){
		"the directory is not mounted": func(f *fixture) {
			must(f.t, os.Rename(f.dir, f.dir+".mounted"))
			must(f.t, os.Mkdir(f.dir, 0o700))
		},
		"the directory was deleted": func(f *fixture) {
			old, err := os.Stat(f.dir)
			must(f.t, err)
			// Within one tick of the kernel's clock, the new directory can get the same inode and birth time.
			must(f.t, poll.Until(f.t.Context(), time.Minute, func(context.Context) error {
				must(f.t, os.RemoveAll(f.dir))
				must(f.t, os.Mkdir(f.dir, 0o700))
				created, err := os.Stat(f.dir)
				if err == nil && !created.ModTime().After(old.ModTime()) {
					return errors.New("the new directory is not newer than the old one")
				}
				return err
			}))
		},
		"a subdirectory is not mounted": func(f *fixture) {
			path := filepath.Join(f.dir, recordName)
			var r record
			text, err := os.ReadFile(path)
			must(f.t, err)
			must(f.t, json.Unmarshal(text, &r))
			r.Files["apps/web.yaml"] = "apps"
			text, err = json.Marshal(r)
			must(f.t, err)
			must(f.t, os.WriteFile(path, text, 0o600))
			must(f.t, os.Remove(filepath.Join(f.dir, "apps/web.yaml")))
		},
		"the record is damaged": func(f *fixture) {
			must(f.t, os.WriteFile(filepath.Join(f.dir, recordName), []byte("{"), 0o600))
			must(f.t, os.Remove(filepath.Join(f.dir, "apps/web.yaml")))
		},
		"the record was copied": func(f *fixture) {
			text, err := os.ReadFile(filepath.Join(f.dir, recordName))
			must(f.t, err)
			must(f.t, os.Rename(f.dir, f.dir+".old"))
			must(f.t, os.Mkdir(f.dir, 0o700))
			must(f.t, os.WriteFile(filepath.Join(f.dir, recordName), text, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.write("apps/web.yaml", "ConfigMap/a=1")
			f.pass()
			lose(f)
			f.pass()
			f.restart()
			f.pass()
			f.wantObjects("ConfigMap a=1")
		})
	}
	t.Run("the target of a link is missing", func(t *testing.T) {
		f := newFixture(t)
		f.write("../web", "ConfigMap/a=1")
		must(t, os.Symlink("../web", filepath.Join(f.dir, "web.yaml")))
		f.pass()
		f.write("../web")
		f.pass()
		f.wantObjects("ConfigMap a=1")
		f.wantStates("web.one=Failed")
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestObjectsOfDeletedFilesArePruned(t *testing.T) {
	for name, c := range map[string]struct{ record, stopped bool }{
		"rm -rf dir/*":                           {record: true},
		"rm -rf dir/* while kelp is stopped":     {record: true, stopped: true},
		"rsync --delete also deletes the record": {},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.write("apps/web.yaml", "ConfigMap/a=1")
			f.write("b.yaml", "ConfigMap/b=1")
			f.pass()
			entries, err := os.ReadDir(f.dir)
			must(t, err)
			for _, e := range entries {
				if !c.record || !strings.HasPrefix(e.Name(), ".") {
					must(t, os.RemoveAll(filepath.Join(f.dir, e.Name())))
				}
			}
			if c.stopped {
				f.restart()
			}
			f.pass()
			f.wantObjects()
			f.wantStates()
		})
	}
}

func TestLeaderPrunesDisabledPackagedComponents(t *testing.T) {
	user := newFixture(t)
	user.write("web.yaml", "ConfigMap/a=1")
	user.pass()
	// Packaged by a newer version of kelp.
	user.cluster.stored["newer"] = Addon{Name: "newer", File: "newer.yaml", State: apis.AddonApplied, Objects: []Ref{{Version: "v1", Kind: "ConfigMap", Namespace: "default", Name: "newer"}}}
	leader := user.server("two")
	leader.usePackaged()
	leader.pass()
	for _, name := range []string{"coredns", "metrics-server"} {
		if a := user.cluster.stored[name]; a.State != apis.AddonApplied || a.Server != "" {
			t.Errorf("%s is %+v", name, a)
		}
	}
	next := user.server("three")
	next.usePackaged("coredns")
	next.pass()
	for name, want := range map[string]bool{"coredns": false, "metrics-server": true, "newer": true, "web.one": true} {
		if _, there := user.cluster.stored[name]; there != want {
			t.Errorf("with CoreDNS disabled, addon %s exists: %v", name, there)
		}
	}
	user.pass()
	if len(user.cluster.reports) > 0 || len(user.cluster.requests) > 0 {
		t.Errorf("a server that is not the leader changed packaged components: %v, %v", user.cluster.reports, user.cluster.requests)
	}
}

func TestAddonsWithoutServerAreReplaced(t *testing.T) {
	f := newFixture(t)
	f.write("same.yaml", "ConfigMap/a=1")
	f.write("changed.yaml", "ConfigMap/b=1")
	f.pass()
	for _, file := range []string{"same", "changed", "elsewhere"} {
		a := f.cluster.stored[file+".one"]
		delete(f.cluster.stored, file+".one")
		a.Name, a.Server, a.File = file, "", file+".yaml"
		f.cluster.stored[file] = a
	}
	must(t, os.Remove(filepath.Join(f.dir, recordName)))
	f.write("changed.yaml", "ConfigMap/c=1")
	f.restart()
	f.pass()
	f.wantObjects("ConfigMap a=1", "ConfigMap b=1", "ConfigMap c=1")
	f.wantStates("changed.one=Applied", "changed=Applied", "elsewhere=", "same.one=Applied")
}
