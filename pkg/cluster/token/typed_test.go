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
		"```\n" + text + "\n```\n":   "quotes or other text",
		text + "\u200b":              "U+200B",
		text[:40] + "\n" + text[40:]: "malformed",
		"\n":                         "malformed",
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

func TestSecretKeepsItsTypographicQuotes(t *testing.T) {
	t.Parallel()
	if got, _, err := FromConfig(config.Config{Token: "“SECRET”"}); err != nil || got.Secret != "“SECRET”" {
		t.Errorf("got the secret %q, %v", got.Secret, err)
	}
}

func TestPastedTokenIsRejectedFromEachSource(t *testing.T) {
	t.Parallel()
	full := Token{Hash: strings.Repeat("ab", 32), Role: Agent, ID: "id", Secret: "SECRET"}.Text()
	for text, want := range map[string]string{
		"“" + full + "”": "typographic quotes",
		full + "\u200b":  "U+200B", "SEC\u00a0RET": "U+00A0",
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "token")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		inFile := func(line string) config.LoadOptions {
			return config.LoadOptions{File: filepath.Join(dir, "config.yaml"), Replacement: &config.Text{Name: "config.yaml", Data: []byte(line)}}
		}
		for source, options := range map[string]config.LoadOptions{
			"setting":        inFile("token: " + text),
			"quoted setting": inFile("token: '" + text + "'"),
			"file":           inFile("tokenFile: " + file),
			"flag":           {NoFile: true, Flags: map[string][]string{"token": {text}}},
			"variable":       {NoFile: true, Env: []string{"KELP_TOKEN=" + text}},
			"k3s' variable":  {NoFile: true, Env: []string{"K3S_TOKEN=" + text}},
		} {
			cfg, _, err := config.Load(options)
			if err == nil {
				_, _, err = FromConfig(cfg)
			}
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "RET") {
				t.Errorf("%q in a %s: got %v, want an error with %q and without the secret", text, source, err, want)
			}
		}
	}
}

// A cluster can have such a secret, and its snapshots need it.
func TestWholeTokenCanHaveSecretInTypographicQuotes(t *testing.T) {
	t.Parallel()
	want := Token{Hash: strings.Repeat("ab", 32), Role: Server, ID: "server", Secret: "“SECRET”"}
	if got, _, err := FromConfig(config.Config{Token: want.Text()}); err != nil || got != want {
		t.Errorf("got %q, %v", got.Text(), err)
	}
}
