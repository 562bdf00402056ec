package helm

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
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
	file, err := a.find(query.Get(nameQuery), query.Get(versionQuery))
	var text []byte
	if err == nil {
		text, err = os.ReadFile(file)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		http.NotFound(w, r)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		_, _ = io.WriteString(w, base64.StdEncoding.EncodeToString(text)) // the client may have disconnected
	}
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
