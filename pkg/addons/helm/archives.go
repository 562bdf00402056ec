package helm

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// ArchivesPath is the path on API servers for the archives of charts. Only servers may read it.
const ArchivesPath = "/v1-kelp/charts"

// The parameters of ArchivesPath.
const (
	nameQuery    = "name"
	versionQuery = "version"
)

const archiveSuffix = ".tgz"

// Archives is the directory of this server with archives of charts.
type Archives string

// ServeHTTP sends an archive in base64 to another server. The caller must check that the client is
// one.
func (a Archives) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	file, size, err := a.open(query.Get(nameQuery), query.Get(versionQuery))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		http.NotFound(w, r)
		return
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer file.Close()
	// With the length, the client notices if the response ends early.
	w.Header().Set("Content-Length", strconv.Itoa(base64.StdEncoding.EncodedLen(int(size))))
	text := base64.NewEncoder(base64.StdEncoding, w)
	if _, err := io.CopyN(text, file, size); err == nil {
		_ = text.Close() // the client may have disconnected
	}
}

// open opens the archive that find returns, unless it is too large. An empty file counts as missing.
func (a Archives) open(name, version string) (file *os.File, size int64, err error) {
	path, err := a.find(name, version)
	if err != nil {
		return nil, 0, err
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, 0, err
	case info.Size() == 0: // also a pipe or a device, which would never end
		return nil, 0, fs.ErrNotExist
	case info.Size() > release.MaxArchive:
		return nil, 0, fmt.Errorf("%s is larger than %s", path, printable.Size(release.MaxArchive))
	}
	file, err = os.Open(path)
	return file, info.Size(), err
}

// find returns the path of the archive with a file name, or of the newest NAME-VERSION.tgz that
// matches a version or range. The error is ErrNotExist if there is none.
func (a Archives) find(name, version string) (string, error) {
	entries, err := os.ReadDir(string(a))
	if err != nil {
		return "", fmt.Errorf("read charts directory: %w", err)
	}
	files := map[string]string{} // by version
	var versions []string
	for _, e := range entries {
		stem, isArchive := strings.CutSuffix(e.Name(), archiveSuffix)
		if !isArchive || e.IsDir() {
			continue
		}
		if strings.TrimSuffix(name, archiveSuffix) == stem {
			return filepath.Join(string(a), e.Name()), nil
		}
		if v, ours := strings.CutPrefix(stem, name+"-"); ours && release.IsVersion(v) {
			versions = append(versions, v)
			files[v] = e.Name()
		}
	}
	newest, found := release.Newest(versions, version)
	if !found {
		return "", fs.ErrNotExist
	}
	return filepath.Join(string(a), files[newest]), nil
}

// operateWithArchive installs or upgrades a release. If a server has the archive of the chart, it is
// preferred to a download.
func (c *Controller) operateWithArchive(ctx context.Context, r release.Request) (release.Response, error) {
	if len(r.Chart.Archive) > 0 {
		return operate(ctx, c.opts.Command, r)
	}
	name, version, only := archive(r.Chart)
	text, err := c.servers.Open(ctx, http.MethodGet, ArchivesPath+"?"+url.Values{nameQuery: {name}, versionQuery: {version}}.Encode())
	missing := errors.Is(err, peer.ErrUnreachable)
	switch {
	case err == nil:
		defer text.Close()
		r.Chart.Stream = base64.NewDecoder(base64.StdEncoding, text)
		return operate(ctx, c.opts.Command, r)
	case only && missing:
		return release.Response{}, fmt.Errorf("chart %s: no reachable server has its archive in the charts directory, and repo is not set", name)
	case only:
		return release.Response{}, fmt.Errorf("read chart %s from a server: %w", name, err)
	}
	done, failed := operate(ctx, c.opts.Command, r)
	if failed != nil && !missing {
		failed = fmt.Errorf("%w; read chart %s from a server: %w", failed, name, err)
	}
	return done, failed
}
