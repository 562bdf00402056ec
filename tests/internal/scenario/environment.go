package scenario

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Environment is shared by all tests: the lab, the binary, and the image of the test application as
// an archive.
type Environment struct {
	Lab     *hosts.Lab
	Binary  string
	Image   v1.Image
	Archive string
}

// Env is the environment of this run. Main sets it.
var Env *Environment

// ModuleVersion returns the version of a module that kelp requires.
func ModuleVersion(path string) string {
	text, _ := os.ReadFile("../../go.mod") // the version is missing then
	found := regexp.MustCompile(`(?m)^\t` + regexp.QuoteMeta(path) + ` (v\S+)`).FindSubmatch(text)
	if found == nil {
		panic("go.mod does not require " + path)
	}
	return string(found[1])
}

// Main sets up the environment, runs the tests and returns the exit status. With -short, only the
// named ones of the scenarios with hosts of their own run.
func Main(m *testing.M, short []string) (status int) {
	shortTier = short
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
	Env = b
	defer func() {
		if dist.stop != nil {
			dist.stop()
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := b.Lab.Close(ctx); err != nil {
			fmt.Fprintln(os.Stderr, "clean up after the end-to-end tests:", err)
			status = 1
		}
	}()
	defer durations.print(os.Stdout)
	return m.Run()
}

func newEnvironment(ctx context.Context) (*Environment, error) {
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
	b := &Environment{Lab: l, Image: image, Archive: filepath.Join(l.Dir, "web.tar")}
	if b.Binary, err = l.Share(path); err != nil {
		return nil, err
	}
	return b, hosts.WriteArchive(b.Archive, WebImage, image)
}
