package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
)

// setUpDirectory takes the steps of Cluster.Apply on one server.
func setUpDirectory(t *testing.T, s Server, place string) (answer, error) {
	t.Helper()
	p := mustPlan(t, Request{Current: s.Running(), Place: place})
	a, err := s.try(t.Context(), p)
	if err != nil {
		return a, err
	}
	return a, errors.Join(s.mark(t.Context(), p), s.write(p), s.confirm(p), s.release())
}

func TestSetupReplacesDirectoryOfEarlierSetup(t *testing.T) {
	t.Parallel()
	s, dir := newServer(t, "", nil), t.TempDir()
	writeFile(t, s.Source.File+".d/"+dropInName, "snapshots: {dir: /mnt/old, retain: 7}")
	if a, err := setUpDirectory(t, s, dir); err != nil || a.Dir != "" {
		t.Fatalf("got %+v, %v", a, err)
	}
	cfg := s.Running()
	if owner := store.OwnerOf(cfg).Located(); !owner.Shares() || string(owner.Dir) != dir || cfg.Snapshots.Retain != 7 {
		t.Errorf("the server saves in %s with %+v", owner.Dir, cfg.Snapshots)
	}
}

func TestDirectoryOfServerWinsOverSetup(t *testing.T) {
	t.Parallel()
	own := t.TempDir()
	for source, s := range map[string]Server{
		"file": newServer(t, "snapshots: {dir: "+own+"}", nil),
		"flag": newServer(t, "", map[string][]string{dirFlag: {own}}),
	} {
		writeFile(t, s.Source.File+".d/"+dropInName, "snapshots: {dir: /mnt/old}")
		a, err := setUpDirectory(t, s, "/mnt/not-on-this-server")
		if got := s.Running().SnapshotDir(); err != nil || a.Dir != own || got != own {
			t.Errorf("with a %s, the server answers %+v, %v, and saves in %s", source, a, err, got)
		}
	}
}

func TestRepeatedSetupDoesNotTakeMountPointForDirectory(t *testing.T) {
	t.Parallel()
	mountPoint := t.TempDir()
	s := newServer(t, "snapshots: {sharedDir: "+mountPoint+"}", nil)
	if _, err := setUpDirectory(t, s, ""); !strings.Contains(fmt.Sprint(err), "is not mounted") {
		t.Errorf("without a place: got %v", err)
	}
	if _, err := setUpDirectory(t, s, mountPoint); err != nil {
		t.Fatalf("with the place: %v", err)
	}
	owner := store.OwnerOf(s.Running())
	if err := errors.Join(owner.AdoptDir(), owner.MarkDir(), os.Remove(filepath.Join(mountPoint, ".kelp-snapshots"))); err != nil {
		t.Fatal(err)
	}
	if _, err := setUpDirectory(t, s, mountPoint); !strings.Contains(fmt.Sprint(err), "is not mounted") {
		t.Errorf("after it has had snapshots: got %v", err)
	}
}

func TestAdoptionNeverMovesTheBackupsOfServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for main, wantOwn := range map[string]string{"": "", "snapshots: {dir: /srv/overridden}": dir} {
		s := newServer(t, main, nil)
		writeFile(t, s.Source.File+".d/"+dropInName, "snapshots: {dir: "+dir+"/, volumes: true}")
		a, err := s.describe()
		if err != nil || a.Dir != dir || !a.HasDropIn {
			t.Fatalf("got %+v, %v", a, err)
		}
		if err := s.write(Plan{Settings: map[string][]string{sharedDirFlag: {dir}}}); err != nil {
			t.Fatal(err)
		}
		if err := s.follow(s.Running()); err != nil {
			t.Fatal(err)
		}
		cfg := s.Running()
		owner := store.OwnerOf(cfg).Located()
		if !owner.Shares() || string(owner.Dir) != dir || strings.TrimSuffix(cfg.Snapshots.Dir, "/") != wantOwn || !cfg.Snapshots.Volumes {
			t.Errorf("with %q, the server saves in %s with %+v", main, owner.Dir, cfg.Snapshots)
		}
	}
}

func TestOnlyDirectoryOfAllServersIsAdopted(t *testing.T) {
	t.Parallel()
	if got := backup.CommonDirectory(map[string]string{"a": "/mnt", "b": "/mnt"}); got != "/mnt" {
		t.Errorf("got %q", got)
	}
	for want, named := range map[string]map[string]string{
		"/mnt on a, /srv on b": {"a": "/mnt", "b": "/srv"},
		"/mnt on a, none on b": {"a": "/mnt", "b": ""},
	} {
		if got, err := backup.CommonDirectory(named), errDifferent(named); got != "" || !strings.Contains(err.Error(), want) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}
