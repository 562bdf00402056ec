package nettest

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/freeport"
)

// ReservePort reserves a TCP port on 127.0.0.1 until the test ends, see freeport.Reserve.
func ReservePort(t testing.TB) int {
	t.Helper()
	port, release, err := freeport.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return int(port)
}
