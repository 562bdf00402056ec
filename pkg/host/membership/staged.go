package membership

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// StagedFile returns the file that this package uses during a migration, so that the previous
// version of kelp finds its own unchanged.
func StagedFile(paths config.Paths) string { return paths.ClusterFile + ".next" }

// file returns the file that is in use.
func file(paths config.Paths) string {
	if atomicfile.Exists(StagedFile(paths)) {
		return StagedFile(paths)
	}
	return paths.ClusterFile
}

// Stage writes StagedFile.
func Stage(paths config.Paths, c Cluster) error {
	writing.Lock()
	defer writing.Unlock()
	return atomicfile.WriteJSON(StagedFile(paths), c)
}

// Commit replaces the file of the previous version with StagedFile, if that exists.
func Commit(paths config.Paths) error {
	writing.Lock()
	defer writing.Unlock()
	if err := os.Rename(StagedFile(paths), paths.ClusterFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("replace cluster settings and servers: %w", err)
	}
	return atomicfile.SyncDir(filepath.Dir(paths.ClusterFile))
}

// ServerAt returns a server of which only the address of its API is known, host:port. Its name is
// the host.
func ServerAt(api string) Server {
	host, _, _ := net.SplitHostPort(api)
	address, _ := netip.ParseAddr(host) // none for a host name
	return Server{Name: host, Address: address, API: api}
}

// UnmarshalJSON also accepts the address of the API alone, as in format 1. kelp check and the
// rehearsal of an upgrade read the file before it is migrated.
func (s *Server) UnmarshalJSON(text []byte) error {
	var api string
	if json.Unmarshal(text, &api) == nil {
		*s = ServerAt(api)
		return nil
	}
	type fields Server // without this method
	return json.Unmarshal(text, (*fields)(s))
}
