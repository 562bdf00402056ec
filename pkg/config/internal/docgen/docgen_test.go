package docgen

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/config"
)

const source = "package config\n\n" +
	"// Config contains all settings.\ntype Config struct {\n" +
	"\t// Directory for\n\t// all data.\n\tDataDir string `yaml:\"dataDir\" flag:\"data-dir\"`\n\n" +
	"\t// Enable debug logs.\n\tDebug bool `yaml:\"debug\" flag:\"debug\"`\n\n" +
	"\t// Logging.\n\tLog Log `yaml:\"log\"`\n}\n\n" +
	"// Log configures logging.\ntype Log struct {\n" +
	"\t// Log levels.\n\tLevels []string `yaml:\"levels\" flag:\"log-level\"`\n}\n"

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.go")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestHelpIsTheCommentOfTheField(t *testing.T) {
	t.Parallel()
	got, err := Help(write(t, source))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"dataDir": "Directory for all data.", "debug": "Enable debug logs.", "log": "Logging.", "log.levels": "Log levels.",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("help (-want +got):\n%s", diff)
	}
}

func TestHelpIsRequired(t *testing.T) {
	t.Parallel()
	_, err := Help(write(t, strings.Replace(source, "\t// Enable debug logs.\n", "", 1)))
	if err == nil || !strings.Contains(err.Error(), "Config.Debug has no doc comment") {
		t.Errorf("error %v does not name the field without a comment", err)
	}
	if _, err := Help(write(t, "package config\n")); err == nil {
		t.Error("a file without the struct is accepted")
	}
}

func TestReferenceListsEverySetting(t *testing.T) {
	t.Parallel()
	help := map[string]string{}
	for _, f := range config.Fields() {
		help[f.Path] = "Help of " + f.Path + "."
	}
	page := tables(help)
	for _, f := range config.Fields() {
		for _, want := range []string{"</a>`" + f.Path + "`", "`--" + f.Flag + "`", "`" + f.Env + "`", "| Help of " + f.Path + ". |"} {
			if !strings.Contains(page, want) {
				t.Errorf("the page has no %q for %s", want, f.Path)
			}
		}
	}
}
