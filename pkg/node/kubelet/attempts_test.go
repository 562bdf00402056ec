package kubelet

import (
	"errors"
	"io/fs"
	"testing"
)

func TestPanicOfRetryReturnsEarlierFailure(t *testing.T) {
	t.Parallel()
	var a attempts
	for i, start := range []func() error{func() error { return fs.ErrNotExist }, func() error { panic("duplicate metrics") }} {
		if err := a.run(start); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("attempt %d: %v", i, err)
		}
	}
}
