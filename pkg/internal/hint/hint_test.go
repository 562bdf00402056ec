package hint

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"
)

func TestHintSurvivesWrapping(t *testing.T) {
	t.Parallel()
	err := fmt.Errorf("read token: %w", Wrap(fs.ErrPermission, "use sudo"))
	if Of(err) != "use sudo" || !errors.Is(err, fs.ErrPermission) || err.Error() != "read token: permission denied" {
		t.Errorf("got %q with the hint %q", err, Of(err))
	}
	if got := Of(Wrap(err, "outer")); got != "outer" {
		t.Errorf("got the hint %q, want the outer one", got)
	}
	if Wrap(nil, "unused") != nil {
		t.Error("a hint turned success into an error")
	}
}
