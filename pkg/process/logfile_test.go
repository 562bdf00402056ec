package process

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLogFileIsRotatedWhileItIsOpen(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "kelp.log")
	output, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600) // as supervise-daemon opens it
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	for _, step := range []struct{ line, current, older string }{
		{"one\n", "one\n", ""},
		{"two\n", "", "one\ntwo\n"},
		{"3\n", "3\n", "one\ntwo\n"},
		{"four\n", "", "3\nfour\n"},
	} {
		if _, err := output.WriteString(step.line); err != nil {
			t.Fatal(err)
		}
		err := rotate(path, 5)
		current, _ := os.ReadFile(path)
		older, _ := os.ReadFile(path + ".1")
		if err != nil || string(current) != step.current || string(older) != step.older {
			t.Errorf("after %q: %q and %q, %v", step.line, current, older, err)
		}
	}
}
