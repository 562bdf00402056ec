package config_test

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/config/internal/docgen"
)

func TestGeneratedFilesAreUpToDate(t *testing.T) {
	t.Parallel()
	help, err := docgen.Help("config.go", "config_backups.go", "config_gateway.go", "config_updates.go")
	if err != nil {
		t.Fatal(err)
	}
	source, err := docgen.HelpFile(help)
	if err != nil {
		t.Fatal(err)
	}
	const page = "../../docs/reference/settings.md"
	reference, err := docgen.Reference(page, help)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string][]byte{"zz_help.go": source, page: reference} {
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), string(got)); diff != "" {
			t.Errorf("%s is outdated; run go generate ./pkg/config (-want +got):\n%s", path, diff)
		}
	}
}
