package scenario

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func (s *Server) dumpOnFailure(t *testing.T) {
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
		defer cancel()
		var dump bytes.Buffer
		s.Dump(ctx, &dump)
		t.Log(dump.String())
		s.keepLogs(ctx, t, dump.Bytes())
	})
}

// logsDir has a directory for each failed test, with the logs of its hosts.
const logsDir = "../../.build/test-logs"

// keepLogs stores the state and the whole journal of the host after a failure.
func (s *Server) keepLogs(ctx context.Context, t *testing.T, state []byte) {
	dir, err := filepath.Abs(filepath.Join(logsDir, t.Name()))
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	journal, readErr := s.Run(ctx, "journalctl", "--no-pager", "--output=short-precise")
	err = errors.Join(err, readErr,
		os.WriteFile(filepath.Join(dir, s.Name+".state"), state, 0o600),
		os.WriteFile(filepath.Join(dir, s.Name+".journal"), []byte(journal), 0o600))
	if err != nil {
		t.Logf("keep the logs of %s: %v", s.Name, err)
	}
	t.Logf("the logs of %s are in %s", s.Name, dir)
}
