package advice

import "testing"

func TestScriptIsWhatUserPastes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		suggestion, script, on string
		reads                  bool
	}{
		{"kelp retries it in 5s, or free some space", "", "", false},
		{"systemctl restart kelp, which restores both", "systemctl restart kelp", "", false},
		{"or add a node; kelp kubectl -n a get pods,jobs | grep b", "kelp kubectl -n a get pods,jobs | grep b", "", true},
		{"to continue: on one: df -h; kelp crictl rmi --prune", "df -h; kelp crictl rmi --prune", "one", false},
	} {
		if script, on := Script(c.suggestion); script != c.script || on != c.on || OnlyReads(script) != c.reads {
			t.Errorf("got %q on %q, want %+v", script, on, c)
		}
	}
}
