package scenario

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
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

// distAddress is the same in all labs, because install.sh contains it.
const distAddress = hosts.Gateway + ":8099"

// StartFileServer serves install.sh and the files that it needs until the end of the test. The first
// call of a run makes them.
func StartFileServer(t *testing.T) *FileServer {
	t.Helper()
	return serveDist(t, "dist", "MINIMAL=1")
}

// StartFullFileServer also serves the packages and the container image, which take minutes to make.
func StartFullFileServer(t *testing.T) *FileServer {
	t.Helper()
	return serveDist(t, "dist-full", "MINIMAL=")
}

// serveDist serves the output of make dist with a variable. The run keeps it under this name.
func serveDist(t *testing.T, name, variable string) *FileServer {
	t.Helper()
	dir, err := Env.Files.once(name, func(dir string) error { return makeDist(t.Context(), dir, variable) })
	if err != nil {
		t.Fatal(err)
	}
	version, err := os.ReadFile(filepath.Join(dir, "version"))
	if err != nil {
		t.Fatal(err)
	}
	listener, err := Env.Lab.Listen(t.Context(), "tcp", distAddress)
	if err != nil {
		t.Fatal(err)
	}
	s := &FileServer{URL: "http://" + distAddress, dir: dir, Version: strings.TrimSpace(string(version)), fetched: map[string][]string{}}
	server := &http.Server{Handler: s, ReadHeaderTimeout: time.Minute}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // ends with Close
	t.Cleanup(func() {
		_ = server.Close()
		serving.Wait()
	})
	return s
}

// makeDist writes the release files to dir, and signs the binary with a new key, whose public part is
// key.pub. The build does not carry that key, which would take another link of the binary.
// TestPublishedReleases tests builds that do.
func makeDist(ctx context.Context, dir, variable string) error {
	key := dir + ".key"
	variables := []string{"ARCHS=" + runtime.GOARCH, "DIST=" + dir, "DIST_URL=http://" + distAddress, "LEVEL=1", variable}
	for _, args := range [][]string{
		{"openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key},
		{"make", "--no-print-directory", "dist"},
		{"openssl", "dgst", "-sha256", "-sign", key, "-out", filepath.Join(dir, "kelp-"+runtime.GOARCH+".sig"), "bin/kelp"},
		{"openssl", "ec", "-in", key, "-pubout", "-out", filepath.Join(dir, "key.pub")},
	} {
		if err := inCheckout(ctx, variables, args...); err != nil {
			return err
		}
	}
	return nil
}
