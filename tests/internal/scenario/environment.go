package scenario

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/plan"
)

// Environment is shared by the tests of a process: the lab, the binary, and the image of the test application as
// an archive.
type Environment struct {
	Lab     *hosts.Lab
	Files   Files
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
	if plan.Planning() {
		return m.Run()
	}
	lab, err := hosts.Open(context.Background(), hosts.Options{})
	if err != nil {
		fmt.Fprintln(os.Stderr, "set up the end-to-end tests:", err)
		return 1
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := lab.Close(ctx); err != nil {
			fmt.Fprintln(os.Stderr, "clean up after the end-to-end tests:", err)
			status = 1
		}
	}()
	Env, err = newEnvironment(context.Background(), lab)
	if err != nil {
		fmt.Fprintln(os.Stderr, "set up the end-to-end tests:", err)
		return 1
	}
	return m.Run()
}

func newEnvironment(ctx context.Context, lab *hosts.Lab) (*Environment, error) {
	files := Files(cmp.Or(os.Getenv(plan.FilesVariable), lab.Dir))
	binary, err := files.Binary(ctx)
	if err != nil {
		return nil, err
	}
	_, NextVersion, err = versionsOf(ctx, binary)
	if err != nil {
		return nil, err
	}
	archive, err := files.WebArchive(ctx)
	if err != nil {
		return nil, err
	}
	image, err := tarball.ImageFromPath(archive, nil)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", archive, err)
	}
	return &Environment{Lab: lab, Files: files, Binary: binary, Image: image, Archive: archive}, nil
}
