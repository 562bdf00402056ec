package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRehearsalFailsIfKeysOfBucketAreUnreadable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		bucket, text string
		rejected     bool
	}{
		"missing file":     {bucket: "backups", rejected: true},
		"CSV with ;":       {bucket: "backups", text: "Access key ID;Secret access key\nid;secret\n", rejected: true},
		"CSV of AWS":       {bucket: "backups", text: "Access key ID,Secret access key\nid,secret\n"},
		"a program":        {bucket: "backups", text: "[default]\ncredential_process = keys\n"},
		"without a bucket": {text: "no keys"},
	} {
		cfg := checkedConfig(t)
		cfg.S3.Bucket, cfg.S3.CredentialsFile = c.bucket, filepath.Join(t.TempDir(), "keys")
		if c.text != "" {
			if err := os.WriteFile(cfg.S3.CredentialsFile, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if !c.rejected { // the rest of a rehearsal needs a cluster
			if err := checkBucketKeys(cfg); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		} else if err := Rehearse(t.Context(), cfg, ""); err == nil || !strings.HasPrefix(err.Error(), "s3.credentialsFile: ") {
			t.Errorf("%s: got %v, want an error about the file", name, err)
		}
	}
}
