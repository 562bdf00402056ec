package textfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestDecodeReadsFilesOfWindows(t *testing.T) {
	t.Parallel()
	for name, data := range map[string]string{
		"UTF-8":            "a: é",
		"UTF-8 with mark":  "\xef\xbb\xbfa: é",
		"UTF-16, little":   "\xff\xfea\x00:\x00 \x00\xe9\x00",
		"UTF-16, big ends": "\xfe\xff\x00a\x00:\x00 \x00\xe9",
	} {
		if got := string(Decode([]byte(data))); got != "a: é" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestFindInYAMLNamesWhatIsInvisible(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a:\n\tb: c\n":                     "2: found a tab",
		"a:\n  -\tb\n":                     "2: found a tab",
		"```yaml\na: b\n```\n":             "1: found a Markdown code fence",
		"a: b\n```\n":                      "2: found a Markdown code fence",
		"a: b\nc:\u00a0d\n":                "2: found a no-break space",
		"a:\u00a0b\n":                      "1: found a no-break space",
		"a:\n\u00a0\u00a0b: c\n":           "2: found a no-break space",
		"a:\n  -\u00a0b\n":                 "2: found a no-break space",
		"a: /mnt/ssd\u00a0\n":              "1: found a no-break space",
		"a: \"b\"\u00a0\n":                 "1: found a no-break space",
		"a: b\u00a0# why\n":                "1: found a no-break space",
		"a: b\n\u200bc: d\n":               "2: found an invisible character (U+200B)",
		"a: b\nc: “secret”\n":              "2: found typographic quotes",
		"a: \"b”\n":                        "1: found typographic quotes",
		"a:\n  – b\n":                      "2: found a typographic dash",
		"a: b\n# caf\xe9\n":                "2: found a character that is not UTF-8",
		"a: |\n  ```\n  \tx\nb:\n\tc: d\n": "5: found a tab",

		"a:\tb\n": "",
		"# 10\u00a0GB\na: \"\u00a0\"\nb: 10\u00a0GB\n": "",
		"a: |\n  ```\n  \u00a0“x”\n  \ty\n":            "",
		"{\n\t\"a\": 1\n}\n":                           "",
		"{\n\t\"a\": [1\n}\n":                          "",
		"a: |\n  \tx\nb: [\n":                          "",
	} {
		got := ""
		if m := FindInYAML([]byte(text)); m != nil {
			got = fmt.Sprintf("%d: %s", m.Line, m.Text)
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestMistakeInKeyPrecedesOneInValue(t *testing.T) {
	t.Parallel()
	if m := FindInYAML([]byte("a: “b”\n")); m == nil || !m.InValue {
		t.Errorf("a value: got %+v", m)
	}
	if m := FindInYAML([]byte("a: “b”\n\u00a0c: d\n")); m == nil || m.InValue || m.Line != 2 {
		t.Errorf("a value and a key: got %+v", m)
	}
}
