package scenario

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// FileServer serves the output of make dist to the hosts. Below /damaged/ and /portal/ it serves
// the same files with errors.
type FileServer struct {
	URL, dir, Version string

	mu      sync.Mutex
	fetched map[string][]string // paths by the address of the host
}

// ServeHTTP serves a file, and records the request.
func (s *FileServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	s.fetched[from] = append(s.fetched[from], r.URL.Path)
	s.mu.Unlock()
	dir, name := filepath.Split(r.URL.Path)
	switch {
	case dir == "/channels/" && name == "stable":
		fmt.Fprintln(w, s.Version)
	case dir == "/damaged/" && strings.HasSuffix(name, ".sha256"):
		fmt.Fprintln(w, strings.Repeat("0123456789abcdef", 4))
	case dir == "/portal/":
		fmt.Fprintln(w, "<html>log in first</html>")
	case dir == "/", dir == "/"+s.Version+"/", dir == "/damaged/":
		http.ServeFile(w, r, filepath.Join(s.dir, name))
	default:
		http.NotFound(w, r)
	}
}

// ProgramDownloads returns how often a host has downloaded the kelp program.
func (s *FileServer) ProgramDownloads(h *Server) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, path := range s.fetched[h.Address] {
		if suffix := filepath.Ext(path); suffix == ".zst" || suffix == ".gz" {
			n++
		}
	}
	return n
}

// Downloads returns how many files a host has downloaded.
func (s *FileServer) Downloads(h *Server) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.fetched[h.Address])
}

// dist is the file server of all tests, because make dist takes long.
var dist struct {
	once  sync.Once
	files *FileServer
	stop  func()
	err   error
}

// StartFileServer returns the file server. The first call runs make dist.
func StartFileServer(t *testing.T) *FileServer {
	t.Helper()
	dist.once.Do(func() {
		started := time.Now()
		dist.files, dist.err = newFileServer(context.WithoutCancel(t.Context()))
		t.Logf("make dist took %s", time.Since(started).Round(time.Millisecond))
	})
	if dist.err != nil {
		t.Fatal(dist.err)
	}
	return dist.files
}

func newFileServer(ctx context.Context) (*FileServer, error) {
	s := &FileServer{dir: filepath.Join(Env.Lab.Dir, "dist"), fetched: map[string][]string{}}
	listener, err := Env.Lab.Listen(ctx, "tcp", hosts.Gateway+":0")
	if err != nil {
		return nil, err
	}
	s.URL = "http://" + listener.Addr().String()
	key := filepath.Join(Env.Lab.Dir, "key.pem")
	for _, args := range [][]string{
		{"openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key},
		{"make", "--no-print-directory", "dist"},
		{"openssl", "ec", "-in", key, "-pubout", "-out", filepath.Join(s.dir, "key.pub")},
	} {
		command := exec.CommandContext(ctx, args[0], args[1:]...)
		command.Dir = "../.."
		command.Env = append(os.Environ(), "ARCHS="+runtime.GOARCH, "DIST="+s.dir, "DIST_URL="+s.URL, "SIGNING_KEY="+key, "LEVEL=1")
		if out, err := command.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
		}
	}
	version, err := os.ReadFile(filepath.Join(s.dir, "version"))
	if err != nil {
		return nil, err
	}
	s.Version = strings.TrimSpace(string(version))
	server := &http.Server{Handler: s, ReadHeaderTimeout: time.Minute}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	dist.stop = func() { _ = server.Close(); <-served }
	return s, nil
}
