package volumes

import (
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestDataChangesAreTheTransfersThatTookEffect(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})
	noon := time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
	backup := repository.Backup{Set: "nightly", Time: noon}
	for i, c := range []struct {
		kind     operation.Kind
		transfer operation.Transfer
		err      string
	}{
		{operation.Restore, operation.Transfer{Claim: "git/data", Source: "a", Target: "a", Backup: backup}, ""},
		{operation.Move, operation.Transfer{Claim: "git/data", Source: "a", Target: "b"}, ""},
		{operation.Undelete, operation.Transfer{Claim: "git/deleted", Target: "a", Entry: "id"}, ""},
		{operation.Restore, operation.Transfer{Claim: "git/missing", Source: "a", Target: "a", Backup: backup, IfMissing: true}, ""},
		{operation.Restore, operation.Transfer{Claim: "git/failed", Backup: backup}, "no space"},
		{operation.Restore, operation.Transfer{Claim: "git/kept", Backup: backup, Kept: true}, ""},
		{operation.Convert, operation.Transfer{Claim: "git/converted"}, ""},
	} {
		op := operation.NewTransfer(c.kind, c.transfer)
		op.Finished = noon.Add(time.Duration(i) * time.Minute)
		op.Error = c.err
		if err := (operation.Store{Documents: documents}).Submit(t.Context(), op); err != nil {
			t.Fatal(err)
		}
	}
	changes, err := DataChanges(t.Context(), documents)
	var got []string
	for _, c := range changes {
		got = append(got, fmt.Sprint(c.Claim, " ", c.Text, " ", c.Replaced))
	}
	want := []string{
		"git/data was restored from the backup nightly, with data from 2026-03-02T12:00:00Z true",
		"git/data was moved from node a to node b false",
		"git/deleted was restored from the trash of node a false",
		"git/missing was restored from the backup nightly, with data from 2026-03-02T12:00:00Z false",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
}
