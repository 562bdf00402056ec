package reload

import (
	"strings"
	"testing"
)

func TestLinesThatSystemdReadsAsMeantAreNoProblem(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"",
		"A=1\r\n\r\n  b_2 = two words \t\rC=\n",
		"# export A=1\n; it's a comment \xe4\n#A=a,\\\n#b\n# \\\n\nA=1",
		"\ufeff# proxy\nA=1",
		"\ufeff\r\nA=1",
		"A='one\nexport B: \"\n'\nC=\"one \\\"\ntwo\" \n",
		"NO_PROXY=a,\\\n  b\nA=it's\nB=\"a\"'b'c\nC=d\\",
		"A=a#b\nB='a #b C=$HOME'\nC=pa$sword\nD=\"\\${A} #\"\nE= F=1\nKELP_NODE_LABEL=a=b",
	} {
		if got := lostLines(text); len(got) > 0 {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestLostLineIsNamedWithoutItsText(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, line, cause string }{
		{"\ufeffA=canary\nB=1", "1", "byte order mark"},
		{"\xff\xfeA\x00=\x001\x00\n\x00", "1", "UTF-16"},
		{"A=1\nB=canary\xe4\n", "2", "skips the whole file"},
		{"A=canary\ufffe", "1", "skips the whole file"},
		{"A=1\r\n\r\nexport B=canary\r\n", "3", "starts with export"},
		{"A=1\rcanary", "2", "no assignment"},
		{"A='1\n2'\nB=1\\\n2\nC: canary", "5", "no assignment"},
		{"A: http://canary/?a=b", "1", "no assignment"},
		{"A=a,\\\r\ncanary\r\n", "2", "no assignment"},
		{"1A=canary", "1", "no assignment"},
		{"=canary", "1", "no assignment"},
		{"set A=\"canary\ncanary\"", "1", "no assignment"},
		{"\u00a0A=canary", "1", "invisible character"},
		{"Environment=\"A=canary\"", "1", "syntax of a unit"},
		{"# C:\\\nA=canary", "1", "also skips the next line"},
		{"A=1\nB=\"canary\nC=1\n", "2", "no closing quote"},
		{"A='canary\nB='1'\n", "1", "no closing quote"},
		{"A=canary # note", "1", "ends in a comment"},
		{"A=\"canary\" # note", "1", "ends in a comment"},
		{"A=canary B=1", "1", "second assignment"},
		{"A='canary' B='1'", "1", "second assignment"},
		{"NO_PROXY=\"canary,$NO_PROXY\"", "1", "does not expand"},
		{"A=$(cat canary)", "1", "does not expand"},
		{"A=“canary”", "1", "typographic quote"},
	} {
		got := lostLines(c.text)
		if len(got) != 1 {
			t.Errorf("%q: got %v, want one problem", c.text, got)
			continue
		}
		message := got[0].Cause + got[0].Remedy
		hasPlace := strings.HasPrefix(message, "line "+c.line+" of /etc/kelp/kelp.env ")
		if !hasPlace || !strings.Contains(message, c.cause) || strings.Contains(message, "canary") {
			t.Errorf("%q: got %q, want line %s and %q", c.text, message, c.line, c.cause)
		}
	}
}

func TestOnlyTheFirstLostLinesAreNamed(t *testing.T) {
	t.Parallel()
	got := lostLines(strings.Repeat("word\n", 30))
	if len(got) != 10 || got[9].Object != "line 10 of /etc/kelp/kelp.env" {
		t.Errorf("got %v", got)
	}
}
