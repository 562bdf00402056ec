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

func TestDecodeKeepsBytesThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("caf\xe9\r\n", 1000)
	for data, want := range map[string]string{"": "", "\xff": "\xff", "\ufeff": "", long: long, "\ufeff" + long: long} {
		if got := string(Decode([]byte(data))); got != want {
			t.Errorf("%.20q: got %d bytes, %.20q", data, len(got), got)
		}
	}
}

func TestCheckPastedNamesTheCharacterAndNotTheValue(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"“secret”":      "found typographic quotes; remove them",
		"‘secret’":      "found typographic quotes; remove them",
		"secret\u00a0":  "found an invisible character (U+00A0); remove it",
		"sec\u200bret":  "found an invisible character (U+200B); remove it",
		"it’s a sécret": "<nil>",
	} {
		if got := fmt.Sprint(CheckPasted(value)); got != want {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	}
}
