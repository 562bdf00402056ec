package printable

import "testing"

func TestPasswordOfAProxyIsRedactedAsPeopleTypeIt(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"'export HTTPS_PROXY=http://me:a/b@proxy:3128'":   "'export HTTPS_PROXY=http://(redacted)@proxy:3128'",
		"CONTAINERD_HTTP_PROXY=http://me:a@b@proxy a@b.c": "CONTAINERD_HTTP_PROXY=http://(redacted)@proxy a@b.c",
		`https_proxy="me:a'b@proxy:3128"`:                 `https_proxy="(redacted)@proxy:3128"`,
		"HTTPS_PROXY=http://proxy:3128":                   "HTTPS_PROXY=http://proxy:3128",
	} {
		if got := Redact(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestFailedWriteInAnOldJournalIsRedacted(t *testing.T) {
	t.Parallel()
	const line = `ERROR datastore error in txn compare:{target:MOD key:"/a"} success:{request_put:{key:"/a" value:"hunter2"}}: disk is full`
	if got := Redact(line + "\nnext"); got != "ERROR datastore error in txn (redacted)\nnext" {
		t.Errorf("got %q", got)
	}
}
