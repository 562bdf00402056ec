package attempts

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"syscall"
	"testing"
)

func TestMostTellingFailureComesFirst(t *testing.T) {
	t.Parallel()
	down := fmt.Errorf("a: %w", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
	lacks := fmt.Errorf("b: %w", fs.ErrNotExist)
	denied := errors.New("c: access denied")
	err := Join(down, nil, lacks, denied, denied)
	if want := "c: access denied; b: file does not exist; a: dial: connection refused"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
	if errors.Is(Join(lacks, down), fs.ErrNotExist) {
		t.Error("the thing counts as missing, although one way did not respond")
	}
	if !errors.Is(Join(lacks, lacks), fs.ErrNotExist) {
		t.Error("the thing does not count as missing, although all ways lack it")
	}
	if err := Join(nil, nil); err != nil {
		t.Errorf("got %v without a failure", err)
	}
}
