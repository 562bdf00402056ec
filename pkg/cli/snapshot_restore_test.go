package cli

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/backup/restore"
)

func TestRestoreSaysWhatItReplaces(t *testing.T) {
	t.Parallel()
	if text := replacedBy(restore.Options{}, false); text != "" {
		t.Errorf("a new machine gets the question %q", text)
	}
	for _, rollBack := range []bool{false, true} {
		text := replacedBy(restore.Options{RollBackVolumes: rollBack}, true)
		if !strings.Contains(text, "datastore") || strings.Contains(text, "volumes") != rollBack {
			t.Errorf("with roll back %v: %q", rollBack, text)
		}
	}
}
