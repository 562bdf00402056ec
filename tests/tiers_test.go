//go:build e2e

package tests

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// mainScenarios are the scenarios with hosts of their own that make test runs, next to those on the
// shared server. They show the main job of kelp. make test-full runs all others, too.
var mainScenarios = []string{"TestReadme", "TestInstall", "TestAgent", "TestThreeServers", "TestFloatingAddresses", "TestSnapshots", "TestRecoveryFromBucket", "TestUpgrade"}

// fullOnly leaves the test to make test-full.
func fullOnly(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-full runs this scenario")
	}
}

// logsDir has a directory for each failed test, with the logs of its hosts.
const logsDir = "../.build/test-logs"

// keepLogs stores the state and the whole journal of the host after a failure.
func (s *server) keepLogs(ctx context.Context, t *testing.T, state []byte) {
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
