package manifests

import (
	"strings"
	"testing"
)

func TestParseRejectsOrReadsPastedManifests(t *testing.T) {
	t.Parallel()
	const head = "# a comment\napiVersion: v1\nkind: ConfigMap\nmetadata:\n"
	for text, want := range map[string]string{
		head + "\tname: a\n":                            "line 5: found character that cannot start any token",
		head + "\u00a0\u00a0name: a\n":                  "invisible character (U+00A0)",
		head + "  name: a\ndata:\n\u00a0\u00a0key: b\n": "invisible character (U+00A0)",
		"apiVersion: v1\nkind: List\nitems:\n  - {apiVersion: v1, kind: Namespace, metadata: {name: a}}\n\u00a0\u00a0- kind: Namespace\n": "invisible character (U+00A0)",
		"```yaml\n" + head + "  name: a\n```\n":        "found character that cannot start any token",
		head + "  name: a\ndata:\n  text: “quoted”\n":  "",
		head + "  name: a\ndata:\n  md: |\n    ```\n":  "",
		"\xff\xfe" + utf16LE(head+"  name: a\r\n\r\n"): "",
	} {
		docs, err := Parse("a.yaml", []byte(text))
		if want == "" && (err != nil || len(docs) != 1) || want != "" && (err == nil || len(docs) > 0 || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %d objects and %v, want %q", text, len(docs), err, want)
		}
	}
}

func TestParseFindsDocumentsWithAnyLineEnd(t *testing.T) {
	t.Parallel()
	const object = "apiVersion: v1\nkind: Namespace\nmetadata: {name: a}\n"
	for _, end := range []string{"\r\n", "\r"} {
		if docs, err := Parse("a.yaml", []byte(strings.ReplaceAll(object+"---\n"+object, "\n", end))); err != nil || len(docs) != 2 {
			t.Errorf("%q: got %d objects, %v", end, len(docs), err)
		}
	}
}

func utf16LE(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }
