package setup

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

func TestOnlyReleasesThatWouldStartPodsAreRefused(t *testing.T) {
	for format, want := range map[int]bool{5: true, 6: false, datadir.Current: false} {
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		if err := atomicfile.MkdirAll(cfg.Paths().TLS, 0o700); err != nil { // without keys, the directory counts as empty
			t.Fatal(err)
		}
		if err := atomicfile.WriteJSON(cfg.Paths().FormatFile, datadir.Number{Format: format}); err != nil {
			t.Fatal(err)
		}
		err := checkFormat(cfg.Paths())
		if refused := err != nil; refused != want {
			t.Errorf("format %d: got the error %v", format, err)
		}
	}
}
