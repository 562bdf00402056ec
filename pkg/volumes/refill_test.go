package volumes

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestRefillPrefersSnapshotThenTrashThenNewestBackup(t *testing.T) {
	t.Parallel()
	const name = "pvc-11111111-1111-1111-1111-111111111111"
	const directory = name + "_shop_data"
	pv := &corev1.PersistentVolume{}
	pv.Name, pv.Spec.Local, pv.Spec.ClaimRef = name, &corev1.LocalVolumeSource{}, &corev1.ObjectReference{Namespace: "shop", Name: "data"}
	volumedir.Place(pv, "one", "/storage/"+directory)
	entry := func(node, directory string, reason volumedir.Reason) Deleted {
		return Deleted{Node: node, Entry: volumedir.Entry{ID: "trash of " + node, Directory: directory, Origin: volumedir.Origin{Claim: "shop/data", Reason: reason}}}
	}
	own, foreign := entry("one", directory, volumedir.ClaimDeleted), entry("two", directory, volumedir.ClaimDeleted)
	newest, saved := repository.Stored{Backup: Backup{Set: "b", ID: "newest"}}, repository.Stored{Backup: Backup{Set: "a", ID: "saved"}}
	damaged := repository.Stored{Backup: saved.Backup, Repository: repository.Record{Problem: "damaged"}}
	for i, c := range []struct {
		backups []repository.Stored
		trash   []Deleted
		want    string
	}{
		{[]repository.Stored{newest, saved}, []Deleted{own}, "saved"},
		{[]repository.Stored{newest}, []Deleted{own, foreign}, "trash of one"},
		{[]repository.Stored{damaged}, []Deleted{own}, "trash of one"},
		{[]repository.Stored{damaged}, nil, "saved"},
		{[]repository.Stored{newest}, []Deleted{foreign}, "newest"},
		{nil, []Deleted{entry("one", directory, volumedir.VolumeMoved), foreign}, "trash of two"},
		{nil, []Deleted{entry("one", "pvc-2_shop_data", volumedir.ClaimDeleted), entry("one", directory, volumedir.DataReplaced)}, ""},
	} {
		r := chooseRefill(pv, "a", c.backups, Trash{Entries: c.trash})
		if got := r.transfer.Backup.ID + r.transfer.Entry; got != c.want || errors.Is(r.Err, ErrNoData) != (c.want == "") || !r.transfer.IfMissing {
			t.Errorf("case %d: %+v, want %q", i, r, c.want)
		}
	}
}
