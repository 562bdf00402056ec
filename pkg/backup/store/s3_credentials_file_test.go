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
		"[default]\nAWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=hunter2\n",
		"[default]\naccessKey = id\nsecretKey = hunter2\n",
		"[other]\naws_access_key_id = id\naws_secret_access_key = hunter2\n",
		"hunter2\n",
	} {
		path := filepath.Join(t.TempDir(), "s3")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := credentialsOfFile(path).GetWithContext(nil)
		if got := fmt.Sprint(err); !strings.Contains(got, path+": it needs the section [default]") || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}
