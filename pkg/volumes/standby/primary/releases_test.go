package primary

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// The cluster state and both machines describe the same pair, and its copy can be promoted.
func TestPairOfEveryReleaseIsReadWhole(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(5) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			server := formatstest.Unpack(t, format, formatstest.Server)
			agent := formatstest.Unpack(t, format, formatstest.Agent)
			pair := readOldPair(t, server, format)
			base := checkOldPrimary(t, agent.Paths().LocalStorage, pair)
			checkOldStandby(t, server.Paths().LocalStorage, pair, base)
		})
	}
}

func readOldPair(t *testing.T, server config.Config, format int) standby.Pair {
	t.Helper()
	var records []standby.Record
	var err error
	formatstest.WithDocuments(t, server, func(documents *state.Store) {
		records, err = standby.Store{Documents: documents}.List(t.Context())
	})
	if err != nil || len(records) != 1 {
		t.Fatalf("the cluster state has the pairs %+v, want one: %v", records, err)
	}
	r := records[0]
	must(t, r.Check())
	hasVolume := r.Claim == formatstest.CopiedClaim && r.Subvolume != ""
	hasMachines := r.Primary == fmt.Sprint("agent", format) && r.Standby == fmt.Sprint("first", format)
	hasStamp := r.State == standby.Free && r.Version != ""
	if !hasVolume || !hasMachines || !hasStamp || r.Created.IsZero() {
		t.Errorf("the record is %+v", r)
	}
	return r.Pair
}

// checkOldPrimary returns the name of the snapshot from which the next copy continues.
func checkOldPrimary(t *testing.T, dir string, pair standby.Pair) (base string) {
	t.Helper()
	sources := New(Machine{Storage: dir, Now: standby.Uptime})
	list, err := sources.list()
	if err != nil || len(list) != 1 {
		t.Fatalf("the primary has %d pairs, want 1: %v", len(list), err)
	}
	s := list[0]
	if s.Pair != pair || s.describe().Auto {
		t.Errorf("the primary has %+v with %+v, want the manual pair %+v", s.Pair, s.describe(), pair)
	}
	volume, err := volumedir.At(dir).Inspect(pair.Directory)
	must(t, err, volume.Err(), sources.CheckMount(s.sender.volume()))
	checkCopiedFile(t, s.sender.volume())
	snapshots, err := os.ReadDir(volumedir.At(dir).Snapshots(volumedir.Sending, pair.ID))
	if err != nil || len(snapshots) != 1 {
		t.Fatalf("the primary has the snapshots %v, want one: %v", snapshots, err)
	}
	histories, err := sources.Histories()
	if !histories[pair.ID].Covers(volumedir.Mark{Name: snapshots[0].Name()}) {
		t.Errorf("the volume does not descend from its last copy: %+v, %v", histories, err)
	}
	return snapshots[0].Name()
}

func checkOldStandby(t *testing.T, dir string, pair standby.Pair, base string) {
	t.Helper()
	store := replica.NewStore(dir, standby.Uptime)
	replicas, err := store.Survey()
	received := replicas[pair.ID]
	if err != nil || received.Pair != pair || received.Copy.Name != base || received.Current.IsZero() || !received.Idle {
		t.Fatalf("the standby has %+v, want an idle copy for %+v: %v", replicas, pair, err)
	}
	storage := volumedir.At(dir)
	checkCopiedFile(t, filepath.Join(storage.Snapshots(volumedir.Receiving, pair.ID), base))

	entries, err := store.Entries()
	if err != nil || len(entries) != 1 {
		t.Fatalf("the standby offers the copies %+v, want one: %v", entries, err)
	}
	shape := entries[0].Shape
	hasMode := slices.Equal(shape.AccessModes, []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce})
	if shape.Class != "local-path" || shape.Bytes != 1<<20 || !hasMode {
		t.Errorf("the claim has the shape %+v", shape)
	}
	must(t, store.Promote(t.Context(), pair.ID))
	checkCopiedFile(t, storage.Trash().Path(pair.ID))
}

func checkCopiedFile(t *testing.T, dir string) {
	t.Helper()
	got, err := os.ReadFile(filepath.Join(dir, formatstest.CopiedFile))
	if err != nil || string(got) != formatstest.Copied {
		t.Errorf("the file in %s contains %q, want %q: %v", dir, got, formatstest.Copied, err)
	}
}
