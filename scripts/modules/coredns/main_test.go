package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// asProgram makes the test binary behave as CoreDNS.
const asProgram = "KELP_COREDNS_TEST"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	os.Exit(m.Run())
}

// server is a CoreDNS on the loopback address, with a Corefile like kelp's.
type server struct {
	*testing.T
	dir     string
	port    int
	process *os.Process
}

func newServer(t *testing.T) *server {
	t.Parallel()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer free.Close()
	s := &server{T: t, dir: t.TempDir(), port: free.Addr().(*net.TCPAddr).Port}
	s.write("report", "")
	s.write("Corefile", fmt.Sprintf(`.:%d {
  bind 127.0.0.1
  template IN A cluster.test {
    answer "{{.Name}} 60 IN A 192.0.2.1"
  }
  forward . 127.0.0.1:1
  reload 2s 1s
  import %[2]s/custom/*.override
}
import %[2]s/custom/*.server
`, s.port, s.dir))
	return s
}

func (s *server) write(name, text string) {
	s.Helper()
	path := filepath.Join(s.dir, name)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = os.WriteFile(filepath.Join(s.dir, "new"), []byte(text), 0o644)
	}
	if err == nil {
		err = os.Rename(filepath.Join(s.dir, "new"), path)
	}
	if err != nil {
		s.Fatal(err)
	}
}

func (s *server) start() {
	s.Helper()
	cmd := exec.Command(os.Args[0], "-conf", filepath.Join(s.dir, "Corefile"))
	cmd.Env = append(os.Environ(), asProgram+"=1", reportVariable+"="+filepath.Join(s.dir, "report"))
	cmd.Stdout = s.Output()
	cmd.Stderr = s.Output()
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	s.process = cmd.Process
	s.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	s.await("the start", func() bool { return strings.Contains(s.addressOf("cluster.test"), "192.0.2.1") })
}

func (s *server) await(what string, done func() bool) {
	s.Helper()
	limit := time.After(2 * time.Minute)
	for tick := time.Tick(100 * time.Millisecond); !done(); {
		select {
		case <-tick:
		case <-limit:
			s.Fatalf("waited in vain for %s; the report is %q", what, s.report())
		}
	}
}

func (s *server) addressOf(name string) string {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", fmt.Sprint("127.0.0.1:", s.port))
	}}
	found, _ := resolver.LookupIP(s.Context(), "ip4", name+".")
	return fmt.Sprint(found)
}

func (s *server) awaitAddress(name, address string) {
	s.Helper()
	s.await(name+" at "+address, func() bool { return s.addressOf(name) == "["+address+"]" })
}

func (s *server) report() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "report"))
	return string(text)
}

// awaitNote waits for a line of the report that has all parts.
func (s *server) awaitNote(parts ...string) {
	s.Helper()
	s.await(fmt.Sprint("a note with ", parts), func() bool {
		return slices.ContainsFunc(strings.Split(s.report(), "\n"), func(line string) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
		})
	})
}

func hosts(address, name string) string {
	return fmt.Sprintf("hosts {\n  %s %s\n  fallthrough\n}\n", address, name)
}

// zone returns a server block for home.test.
func (s *server) zone(directives string) string {
	return fmt.Sprintf("home.test:%d {\nbind 127.0.0.1\n%s}\n", s.port, directives)
}

func TestRejectedFilesDoNotPreventTheStart(t *testing.T) {
	s := newServer(t)
	s.write("custom/a.server", s.zone(hosts("192.0.2.5", "nas.home.test")))
	s.write("custom/b.override", hosts("192.0.2.6", "b.test"))
	s.write("custom/c.override", hosts("192.0.2.7", "c.test"))
	s.write("custom/d.server", s.zone(""))
	s.write("custom/e.override", "cache {\n")
	s.write("custom/f.server", fmt.Sprintf("f.test:%d {\nbind 192.0.2.99\n}\n", s.port))
	s.start()
	s.awaitAddress("nas.home.test", "192.0.2.5")
	s.awaitNote(`"key":"c.override","rejected":true`, "only be used once")
	s.awaitNote(`"key":"d.server"`, "already defined")
	s.awaitNote(`"key":"e.override"`)
	s.awaitNote(`"key":"f.server"`, "cannot assign requested address")
	if got := strings.Count(s.report(), "\n"); got != 4 {
		t.Errorf("got %d notes, want 4:\n%s", got, s.report())
	}
}

func TestMistakeKeepsThePreviousTextUntilItIsCorrected(t *testing.T) {
	s := newServer(t)
	s.write("custom/lan.server", s.zone(hosts("192.0.2.5", "nas.home.test")))
	s.start()
	s.write("custom/lan.server", s.zone("hots\n"))
	s.awaitNote(`"key":"lan.server"`, "lan.server:3", "hots")
	s.write("custom/a.server", s.zone(""))
	s.awaitNote(`"key":"a.server"`, "already defined")
	s.write("custom/b.server", strings.ReplaceAll(s.zone(hosts("192.0.2.8", "b.home.test")), "home", "office"))
	s.awaitAddress("b.office.test", "192.0.2.8")
	s.awaitAddress("nas.home.test", "192.0.2.5")

	s.write("custom/a.server", "")
	s.write("custom/lan.server", s.zone(hosts("192.0.2.6", "nas.home.test")))
	s.awaitAddress("nas.home.test", "192.0.2.6")
	s.await("an empty report", func() bool { return s.report() == "" })
}

func TestFilesWithoutEffectAreNamed(t *testing.T) {
	s := newServer(t)
	s.write("custom/upstream.override", "forward . 127.0.0.1:2\n")
	s.write("custom/lan.overide", "log\n")
	s.write("custom/names", "192.0.2.5 nas.home.test\n")
	s.write("custom/lan.server", s.zone("hosts "+s.dir+"/custom/names\nforward . 127.0.0.1:2\n"))
	s.start()
	s.awaitNote(`"key":"upstream.override"`, "forward has no effect")
	s.awaitNote(`"key":"lan.overide"`, "does not import it")
	if got := strings.Count(s.report(), "\n"); got != 2 {
		t.Errorf("got %d notes, want 2:\n%s", got, s.report())
	}
}

func TestChangesApplyAfterSignal(t *testing.T) {
	s := newServer(t)
	// The plugin reload does not notice a change of this file, like one of resolv.conf.
	s.write("names", "192.0.2.5 nas.home.test\n")
	s.write("custom/lan.server", s.zone("hosts "+s.dir+"/names {\nreload 0\n}\n"))
	s.start()
	s.awaitAddress("nas.home.test", "192.0.2.5")
	s.write("names", "192.0.2.66 nas.home.test\n")
	s.await("a reload after the signal", func() bool {
		if s.addressOf("nas.home.test") == "[192.0.2.66]" {
			return true
		}
		_ = s.process.Signal(syscall.SIGUSR1) // the trial responds, too, and the handler is set after it
		return false
	})
	s.write("custom/lan.server", s.zone(hosts("192.0.2.7", "nas.home.test")))
	s.awaitAddress("nas.home.test", "192.0.2.7")
}
