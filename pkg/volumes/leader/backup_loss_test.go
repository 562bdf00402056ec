package leader

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// A leader can stop between the two writes, and the next backup no longer compares with the full backup.
func TestFullBackupIsMarkedBeforeShrunkenBackupIsRecorded(t *testing.T) {
	w := newWorld(t)
	atMark := make(chan repository.Record, 1)
	w.api.PrependReactor("create", "events", func(action clienttesting.Action) (bool, runtime.Object, error) {
		event, ok := action.(clienttesting.CreateAction).GetObject().(*corev1.Event)
		if ok && event.Reason == "VolumeShrank" {
			atMark <- w.onlyRepository()
		}
		return false, nil, nil
	})
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "precious")
	w.backUp("full", 1)
	w.write(dir, "")
	w.backUp("wiped", 1)
	if len(atMark) == 0 {
		t.Fatal("no event reports the loss")
	}
	if backups := (<-atMark).Backups; len(backups) != 1 || !backups[0].BeforeLoss {
		t.Errorf("when the full backup was marked, the record listed %+v", backups)
	}
}
