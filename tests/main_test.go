//go:build e2e

package tests

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kelp-project/kelp/tests/hosts"
)

// environment is shared by all tests: the lab, the binary, and the image of the test application as
// an archive.
type environment struct {
	lab     *hosts.Lab
	binary  string
	image   v1.Image
	archive string
}

var (
	env    *environment
	shared struct {
		once   sync.Once
		server *server
		err    error
		took   time.Duration // of the first start
	}
)

// webImage is the image of the test application.
const webImage = "example.test/web:1"

// moduleVersion returns the version of a module that kelp requires.
func moduleVersion(path string) string {
	text, _ := os.ReadFile("../go.mod") // the version is missing then
	found := regexp.MustCompile(`(?m)^\t` + regexp.QuoteMeta(path) + ` (v\S+)`).FindSubmatch(text)
	if found == nil {
		panic("go.mod does not require " + path)
	}
	return string(found[1])
}

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) (status int) {
	flag.Parse()
	if err := flag.Set("test.parallel", "1000"); err != nil { // the queues limit how many tests run
		fmt.Fprintln(os.Stderr, "set up the end-to-end tests:", err)
		return 1
	}
	b, err := newEnvironment(context.Background())
	if err != nil {
		fmt.Fprintln(os.Stderr, "set up the end-to-end tests:", err)
		return 1
	}
	env = b
	defer func() {
		if dist.stop != nil {
			dist.stop()
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := b.lab.Close(ctx); err != nil {
			fmt.Fprintln(os.Stderr, "clean up after the end-to-end tests:", err)
			status = 1
		}
	}()
	defer durations.print(os.Stdout)
	return m.Run()
}

func newEnvironment(ctx context.Context) (*environment, error) {
	path, err := hosts.Binary()
	if err != nil {
		return nil, err
	}
	image, err := hosts.WebImage(ctx)
	if err != nil {
		return nil, err
	}
	l, err := hosts.Open(ctx, hosts.Options{})
	if err != nil {
		return nil, err
	}
	b := &environment{lab: l, image: image, archive: filepath.Join(l.Dir, "web.tar")}
	if b.binary, err = l.Share(path); err != nil {
		return nil, err
	}
	return b, hosts.WriteArchive(b.archive, webImage, image)
}

// sharedServer returns a server that one test at a time can use, in parallel to tests with their
// own hosts. It must be the first call of a test. The first test starts the server.
func sharedServer(t *testing.T) *server {
	t.Helper()
	sharedHost.join(t, 1)
	first := false
	shared.once.Do(func() {
		first = true
		shared.server, shared.took, shared.err = startShared(context.WithoutCancel(t.Context()))
	})
	if shared.server != nil && (shared.err == nil || first) { // a failed start needs only one dump
		shared.server.dumpOnFailure(t)
	}
	if shared.err != nil {
		t.Fatalf("start the shared server: %v", shared.err)
	}
	return shared.server
}

func startShared(ctx context.Context) (*server, time.Duration, error) {
	s, err := boot(ctx, hosts.Spec{Name: "main"}, "")
	if err != nil {
		return s, 0, err
	}
	if err := s.CopyIn(ctx, env.archive, imagesDir+"/web.tar"); err != nil {
		return s, 0, err
	}
	took, err := s.StartKelp(ctx)
	return s, took, err
}
