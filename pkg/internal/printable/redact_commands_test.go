package printable

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
)

func TestCommandsOfPodsAreRedacted(t *testing.T) {
	t.Parallel()
	const notFound = ": executable file not found in $PATH"
	for _, c := range []struct{ text, kept string }{
		{`exec: "redis-cli"` + notFound, `"redis-cli": executable`},
		{`exec: "redis-cli -a hunter2"` + notFound, `"redis-cli(redacted)": executable`},
		{`exec: "redis-cli\n-a\nhunter2"` + notFound, "redis-cli"},
		{`exec: "redis-cli,-a,hunter2"` + notFound, "redis-cli"},
		{"executable file `redis-cli` not found in $PATH", "`redis-cli` not found"},
		{"executable file `redis-cli -a hunter2` not found in $PATH", "`redis-cli(redacted)` not found"},
		{"executable file `redis-cli\n-a\nhunter2` not found in $PATH", "redis-cli"},
		{"executable file `-phunter2` not found in $PATH", "not found"},
		{"OCI runtime exec failed: open `/bin/a -p hunter2`: File name too long", "File name too long"},
		{`exec: "-phunter2"` + notFound, notFound},
		{`exec: "--password=hunter2"` + notFound, "--password"},
		{`exec: "/bin/a -p hunter2": stat /bin/a -p hunter2: no such file or directory`, "no such file"},
		{`Liveness probe failed: command timed out: "sh -c a -p \"hunter2\"" timed out after 1s`, "failed: command timed out after 1s"},
		{`Exec lifecycle hook ([a -p hunter2]) for Container "c" failed - error: command 'a -p 'hunter2'' exited with 1: refused`, "with 1: refused"},
		{`Readiness probe failed: Get "http://10.42.0.7:80/h?key=hunter2": connection refused`, `/h?(redacted)": connection refused`},
	} {
		if got := Redact(c.text); strings.Contains(got, "hunter2") || !strings.Contains(got, c.kept) || Redact(got) != got {
			t.Errorf("got %s, want it with %s", got, c.kept)
		}
		if got := Redact(strconv.Quote(strconv.Quote(c.text))); strings.Contains(got, "hunter2") || !json.Valid([]byte(got)) {
			t.Errorf("got %s in a log", got)
		}
	}
}

func TestCommandOfAFailedProbeIsRedactedInLogs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`failed cmd="[sh -c a -p \"hunter2\"]" containerID=1`: `failed cmd="(redacted)" containerID=1`,
		`{"cmd":["a","-p","hun\"ter2"],"containerID":"1"}`:    `{"cmd":"(redacted)","containerID":"1"}`,
		`{"cmd":"[a -p hunter2]","containerID":"1"}`:          `{"cmd":"(redacted)","containerID":"1"}`,
	} {
		if got := Redact(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
