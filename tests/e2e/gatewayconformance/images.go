//go:build conformance

package gatewayconformance

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/gateway-api/conformance"

	"github.com/kelp-project/kelp/pkg/node/images/archive"
)

// programs are the programs in the images of the suite, by a part of the image's name. They are built
// from source: the directory of their module, and their package.
var programs = map[string]struct{ dir, pkg string }{
	"/gateway-api/echo-basic:": {".", "sigs.k8s.io/gateway-api/conformance/echo-basic"},
	"/coredns/coredns:":        {"../../../scripts/modules/coredns", "."},
}

var imageLine = regexp.MustCompile(`(?m)^\s+(?:- )?image: (\S+)$`)

// references returns the images in the manifests of the suite, except for those of service meshes.
func references() ([]string, error) {
	var found []string
	err := fs.WalkDir(conformance.Manifests, ".", func(path string, entry fs.DirEntry, err error) error {
		if path == "mesh" {
			return fs.SkipDir
		}
		if err != nil || filepath.Ext(path) != ".yaml" {
			return err
		}
		text, err := fs.ReadFile(conformance.Manifests, path)
		for _, m := range imageLine.FindAllSubmatch(text, -1) {
			found = append(found, string(m[1]))
		}
		return err
	})
	slices.Sort(found)
	return slices.Compact(found), err
}

// writeImages writes an archive for each image of the suite, and returns their paths.
func writeImages(ctx context.Context, dir string) ([]string, error) {
	list, err := references()
	if err != nil {
		return nil, fmt.Errorf("find the images of the suite: %w", err)
	}
	var paths []string
	built := map[string][]byte{} // by package
	for i, reference := range list {
		for part, program := range programs {
			if !strings.Contains(reference, part) {
				continue
			}
			if built[part] == nil {
				if built[part], err = build(ctx, program.dir, program.pkg); err != nil {
					return nil, err
				}
			}
			path := filepath.Join(dir, fmt.Sprintf("conformance-%d.tar", i))
			if err := writeImage(path, reference, built[part]); err != nil {
				return nil, err
			}
			paths = append(paths, path)
		}
		if len(paths) != i+1 {
			return nil, fmt.Errorf("the suite uses the unknown image %s", reference)
		}
	}
	return paths, nil
}

// build returns a static program.
func build(ctx context.Context, dir, pkg string) ([]byte, error) {
	temporary, err := os.MkdirTemp("", "kelp-conformance")
	if err != nil {
		return nil, fmt.Errorf("create build directory: %w", err)
	}
	defer func() { _ = os.RemoveAll(temporary) }()
	program := filepath.Join(temporary, "program")
	cmd := exec.CommandContext(ctx, "go", "build", "-C", dir, "-ldflags=-s -w", "-o", program, pkg)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build %s in %s: %w: %s", pkg, dir, err, out)
	}
	return os.ReadFile(program)
}

func writeImage(path, reference string, program []byte) error {
	file, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("create archive of %s: %w", reference, err)
	}
	_, err = archive.Write(file, archive.Image{
		// Programs of this module have no HTTP/2 server by default, see go.mod.
		Env: []string{"GODEBUG=http2server=1"},
		Ref: reference, User: "65532:65532", Entrypoint: []string{"/program"}, Files: []archive.File{{Path: "/program", Mode: 0o755, Data: program}},
	})
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	return err
}
