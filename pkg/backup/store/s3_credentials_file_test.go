package store

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCredentialsFileWithoutKeysIsNamed(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"[default]\naws_secret_access_key = hunter2\n",
		"[default]\ncredential_process = echo hunter2\n",
		"hunter2\n",
	} {
		path := filepath.Join(t.TempDir(), "s3")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := credentialsOfFile(path).GetWithContext(nil)
		if got := fmt.Sprint(err); !strings.Contains(got, path+": ") || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}
