package cluster

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/containerd/log"
	"github.com/klauspost/compress/zstd"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
)

// programsPath is the path below which servers provide programs, by their SHA-256.
const programsPath = "/v1-kelp/programs/"

// programGrace is how long a program is kept without an Upgrade that refers to it.
const programGrace = time.Hour

var sum = regexp.MustCompile(`^[0-9a-f]{64}$`)

// programPath returns where a server stores a program.
func programPath(cfg config.Config, sum string) string {
	return filepath.Join(cfg.Paths().Programs, sum)
}

// packed is the encoding of compressed programs.
const packed = "zstd"

// packedTransport requests compressed programs.
type packedTransport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t packedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Accept-Encoding", packed)
	return t.RoundTripper.RoundTrip(r)
}

// ProgramHandler serves compressed programs to the nodes of the cluster. The function certified
// returns the name of the node whose certificate a request has, or an empty string.
func ProgramHandler(cfg config.Config, certified func(*http.Request) string) (pattern string, handler http.Handler) {
	return "GET " + programsPath + "{sum}", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, node := r.PathValue("sum"), certified(r)
		if node == "" {
			http.Error(w, "a node certificate is required", http.StatusUnauthorized)
			return
		}
		if !sum.MatchString(name) {
			http.NotFound(w, r)
			return
		}
		program, err := os.Open(programPath(cfg, name))
		if err != nil {
			http.NotFound(w, r)
			return
		}
		defer program.Close()
		w.Header().Set("Content-Encoding", packed)
		if err := compress(w, program); err != nil {
			log.G(r.Context()).WithError(err).WithField("node", node).Warn("failed to send program")
		}
	})
}

// compress sends a compressed program. After an error the data is incomplete, and the node rejects
// it.
func compress(w io.Writer, program io.Reader) error {
	encoder, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	if _, err := io.Copy(encoder, program); err != nil {
		return err
	}
	return encoder.Close()
}

// removePrograms deletes programs that no active Upgrade refers to.
func (m *NodeUpgrader) removePrograms(all []apis.Upgrade) error {
	dir := m.cfg.Paths().Programs
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list programs of upgrades: %w", err)
	}
	for _, f := range files {
		info, err := f.Info()
		if err != nil || time.Since(info.ModTime()) < programGrace ||
			slices.ContainsFunc(all, func(u apis.Upgrade) bool { return !u.Finished() && u.Spec.SHA256 == f.Name() }) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, f.Name())); err != nil {
			return fmt.Errorf("delete program of a finished upgrade: %w", err)
		}
	}
	return nil
}
