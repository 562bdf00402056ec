package volumelist

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// eachTroubledCluster runs a subtest with the claims and the cluster state of each release.
func eachTroubledCluster(t *testing.T, test func(*testing.T, Lister, config.Config)) {
	t.Parallel()
	for _, format := range formatstest.Since(7) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Troubled)
			cfg.Node.Name = fmt.Sprint(formatstest.Troubled, format)
			api := fake.NewSimpleClientset(formatstest.VolumeObjects(t, cfg)...)
			formatstest.WithDocuments(t, cfg, func(documents *state.Store) {
				test(t, For(&volumes.Cluster{Client: volumes.NewClient(documents), Kube: api}), cfg)
			})
		})
	}
}

func TestBackupOfEveryReleaseStaysNotConsistent(t *testing.T) {
	eachTroubledCluster(t, func(t *testing.T, c Lister, _ config.Config) {
		backups, err := c.Backups(t.Context(), formatstest.TornClaim)
		if err != nil || len(backups) != 2 {
			t.Fatalf("the claim has the backups %+v, want two: %v", backups, err)
		}
		torn, whole := backups[0].Backup, backups[1].Backup
		if !torn.FreezeFailed() || !strings.Contains(torn.Caveat(), "not consistent") || !strings.Contains(torn.Caveat(), formatstest.TornFile) {
			t.Errorf("the later backup is %+v, want a warning that names the changed file", torn)
		}
		if whole.Caveat() != "" {
			t.Errorf("the earlier backup has the warning %q", whole.Caveat())
		}
	})
}

func TestEmptyClaimOfEveryReleaseKeepsItsFormerData(t *testing.T) {
	eachTroubledCluster(t, func(t *testing.T, c Lister, cfg config.Config) {
		trash := volumedir.At(cfg.Paths().LocalStorage).Trash()
		entries, err := trash.List()
		if err != nil || len(entries) != 1 {
			t.Fatalf("the trash contains %+v, want one entry: %v", entries, err)
		}
		found, err := c.FindBackups(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		// This is the response of the node to a search without sizes.
		found.Facts.Nodes = map[string]copies.Node{cfg.Node.Name: {Trash: []job.Deleted{{Entry: entries[0], Node: cfg.Node.Name, Bytes: -1}}}}
		found.Facts.KeepDeleted = time.Duration(cfg.Volumes.KeepDeleted)
		found.ByClaim = copies.List(found.Facts)

		formers := found.FormerVolumes()[formatstest.RecreatedClaim]
		if len(formers) != 1 {
			t.Fatalf("the claim has the former volumes %+v, want one", formers)
		}
		former := formers[0]
		if isUnbound := found.Facts.ClaimsByName[former.Claim].Spec.VolumeName == ""; former.Awaited != isUnbound {
			t.Errorf("the claim is unbound: %t, and waits: %t", isUnbound, former.Awaited)
		}
		if former.Entry.ID != entries[0].ID || former.LastBackup.Kind != copies.Backup {
			t.Errorf("the former volume is %+v, want the entry %s and a backup", former, entries[0].ID)
		}
		got, err := os.ReadFile(filepath.Join(trash.Path(former.Entry.ID), formatstest.BackedUpFile))
		if err != nil || string(got) != formatstest.BackedUp {
			t.Errorf("the former file contains %q, want %q: %v", got, formatstest.BackedUp, err)
		}
	})
}
