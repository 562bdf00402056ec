package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// sandbox is a directory with copies of scripts. Programs in its directory bin come first in PATH.
type sandbox struct {
	t   *testing.T
	dir string
}

func newSandbox(t *testing.T, scripts ...string) sandbox {
	t.Helper()
	s := sandbox{t: t, dir: t.TempDir()}
	for _, name := range scripts {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		s.write("scripts/"+name, string(text))
	}
	return s
}

// write creates an executable file. Tests with a sandbox do not run in parallel, because the child of
// another test could inherit the open file, which then cannot be executed.
func (s sandbox) write(name, text string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		s.t.Fatal(err)
	}
}

// run returns all output of a shell script.
func (s sandbox) run(script string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), "bash", "-euc", script)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH="+s.dir+"/bin:"+os.Getenv("PATH"), "DEBIAN_MIRROR=", "DEBIAN_SECURITY_MIRROR=", "KELP_PROGRESS_BEGAN=")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s sandbox) mustRun(script string) string {
	s.t.Helper()
	out, err := s.run(script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}
