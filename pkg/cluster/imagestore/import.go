package imagestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// ImportOptions are the settings of an import.
type ImportOptions struct {
	// Name replaces the names in the archive, if it is set.
	Name string
	// Architectures are those of the nodes. Each image must run on one of them, if there are any.
	Architectures []string
	Progress      progress.Func
}

// Imported is the result of an import.
type Imported struct {
	Images []imported.Image
	// Copies is how many of the Servers have the images. The others copy them later.
	Copies, Servers int
}

// Import imports the images of an archive, and returns when a majority of the servers has them. After
// an error the names are unchanged, and the servers delete what they have received.
func (a Admin) Import(ctx context.Context, documents *state.Store, archive io.Reader, opts ImportOptions) (result Imported, err error) {
	if opts.Name != "" {
		if _, err := fullName(opts.Name); err != nil {
			return result, err
		}
	}
	if err := disk.LoadThresholds(a.cfg.Paths().RunDir); err != nil {
		return result, err
	}
	servers, err := a.ask(ctx)
	if err == nil {
		err = checkServers(servers)
	}
	if err != nil {
		return result, err
	}
	response, err := a.client.do(ctx, target{}, http.MethodPost, stagingPath, nil)
	if err != nil {
		return result, fmt.Errorf("server %s: %w", a.cfg.Node.Name, err)
	}
	defer response.Body.Close()
	var stage staging
	if err := json.NewDecoder(response.Body).Decode(&stage); err != nil {
		return result, fmt.Errorf("server %s: %w", a.cfg.Node.Name, err)
	}
	dir := filepath.Join(a.disk.dir, stagingDir, stage.Name)
	defer func() { _ = os.RemoveAll(dir) }() // the server does that a moment later, too
	if result.Images, err = a.read(ctx, dir, archive, opts); err != nil {
		if _, gone := os.Stat(dir); gone != nil {
			return result, errors.New("kelp has stopped on this server during the import: run the command again")
		}
		return result, err
	}
	result.Servers = len(servers)
	copying := replication{client: a.client, servers: servers, images: result.Images, progress: opts.Progress}
	result.Copies, err = copying.run(ctx, stage, func() error {
		ctx, cancel := context.WithTimeout(ctx, datastoreTimeout)
		defer cancel()
		return state.Update(ctx, documents, document, func(c *Catalog) error { return c.add(result.Images) })
	})
	return result, err
}

// read unpacks an archive into a directory, and returns its verified images.
func (a Admin) read(ctx context.Context, dir string, archive io.Reader, opts ImportOptions) ([]imported.Image, error) {
	store, err := a.disk.open(dir)
	if err != nil {
		return nil, err
	}
	index, err := unpack(ctx, store, &counter{Reader: archive, report: func(read int64) { opts.Progress.Bytes("Reading archive", read, 0) }})
	if err != nil {
		return nil, err
	}
	opts.Progress.Step("Verifying layers")
	images, err := imagesOf(ctx, store, index, opts.Name)
	for i, image := range images {
		images[i].Imported = time.Now().UTC().Truncate(time.Second)
		if lacks := image.Lacks(opts.Architectures); len(lacks) > 0 && len(lacks) == len(opts.Architectures) {
			return nil, fmt.Errorf("image %s is for %s, but the nodes have the architecture %s: build it with --platform linux/%s, or use --force",
				image.Name, strings.Join(image.Platforms(), " and "), strings.Join(lacks, " and "), lacks[0])
		}
	}
	return images, err
}

// checkServers returns why an import cannot succeed, before the user waits for it.
func checkServers(servers []answer) error {
	if own := servers[0]; own.err != nil {
		return fmt.Errorf("server %s: %w; kelp status shows whether it runs and has a quorum", own.name, own.err)
	}
	return checkMajority(servers)
}

// checkMajority returns an error if too many servers have one.
func checkMajority(servers []answer) error {
	var reasons []string
	for _, s := range servers {
		if s.err != nil {
			reasons = append(reasons, fmt.Sprintf("server %s: %v", s.name, s.err))
		}
	}
	if len(servers)-len(reasons) >= majority(servers) {
		return nil
	}
	return fmt.Errorf("%d of %d servers must store the image: %s", majority(servers), len(servers), strings.Join(reasons, "; "))
}

func majority(servers []answer) int { return len(servers)/2 + 1 }
