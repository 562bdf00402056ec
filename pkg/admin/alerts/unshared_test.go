package alerts

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSentAlertIsNotWithdrawnIfItsFileCannotBeWritten(t *testing.T) {
	t.Parallel()
	f := unsharedFile{path: filepath.Join(os.DevNull, "alerts.json")}
	for _, told := range []string{"receiver", ""} { // its start was sent, and its end was not
		own := opinions{"key": true}
		f.save(t.Context(), ledger{"key": {Told: told}}, own)
		if own["key"] {
			t.Errorf("told %q: the alert can be withdrawn", told)
		}
	}
}
