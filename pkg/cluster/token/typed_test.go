package token

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestTokenFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	want := Token{Hash: strings.Repeat("ab", 32), Role: Agent, ID: "id", Secret: "SECRET"}
	text := want.Text()
	for content, problem := range map[string]string{
		text + "\r\n":     "",
		"\ufeff" + text:   "",
		text + "\u00a0\n": "",
		"\xff\xfe" + strings.Join(strings.Split(text+"\r\n", ""), "\x00") + "\x00": "",

		`"` + text + `"`:             "quotes or other text",
		"KELP_TOKEN=" + text:         "quotes or other text",
		"```\n" + text + "\n```\n":   "Markdown code fence",
		text + "\u200b":              "U+200B",
		text[:40] + "\n" + text[40:]: "several lines",
		"\n":                         "empty",
	} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, _, err := FromConfig(config.Config{TokenFile: file})
		switch {
		case problem == "" && (err != nil || got != want):
			t.Errorf("%q: got %q, %v", content, got.Text(), err)
		case problem != "" && (err == nil || !strings.Contains(err.Error(), problem) || strings.Contains(err.Error(), want.Secret)):
			t.Errorf("%q: got %v, want an error with %q and without the secret", content, err, problem)
		}
	}
}
