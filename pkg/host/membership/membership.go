package membership

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Cluster is what a machine stores about its cluster.
type Cluster struct {
	// Settings are those that all machines share, by path. The server that started the cluster has
	// none here: its own configuration has them.
	Settings map[string][]string `json:"settings,omitempty"`
	// Servers are the cluster's servers, without this machine.
	Servers []Server `json:"servers"`
	// Epoch is the ID of the restore generation in which the etcd members were listed. After a
	// restore or a reset on this server they are members of another etcd cluster.
	Epoch string `json:"epoch,omitempty"`
}

// Server is one server of the cluster.
type Server struct {
	Name string `json:"name"`
	// Address is where other servers reach it. Its etcd member listens there.
	Address netip.Addr `json:"address"`
	// API is where all machines reach its API, host:port.
	API string `json:"api"`
	// Etcd reports whether it has a member of this server's etcd cluster. Agents do not know.
	Etcd bool `json:"etcd,omitempty"`
}

// Joined reports whether the machine joined a cluster that another server started.
func (c Cluster) Joined() bool { return len(c.Settings) > 0 }

// APIs returns where the servers' APIs are, host:port.
func APIs(servers []Server) []string {
	var found []string
	for _, s := range servers {
		found = append(found, s.API)
	}
	return found
}

// Members returns the servers with a member of this server's etcd cluster.
func (c Cluster) Members() []Server {
	return slices.DeleteFunc(slices.Clone(c.Servers), func(s Server) bool { return !s.Etcd })
}

// Without returns the servers that are not the machine with this name or one of these addresses.
func Without(servers []Server, name string, addresses []netip.Addr) []Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s Server) bool {
		return s.Name == name || slices.Contains(addresses, s.Address)
	})
}

// Read returns what the machine stores. It reports whether there is a file, which marks the join as
// complete.
func Read(paths config.Paths) (c Cluster, known bool, err error) {
	if known, err = atomicfile.ReadJSON(paths.ClusterFile, &c); err != nil {
		return Cluster{}, false, fmt.Errorf("%w; remove the file to join again", err)
	}
	return c, known, nil
}

// writing serializes updates: several components of a process change the file.
var writing sync.Mutex

// Update applies change to what the machine stores, and writes the result if it differs. If change
// fails, Update returns its error and writes nothing. Only a migration writes the file otherwise.
func Update(paths config.Paths, change func(*Cluster) error) error {
	writing.Lock()
	defer writing.Unlock()
	c, _, err := Read(paths)
	if err != nil {
		return err
	}
	before, err := encode(c)
	if err != nil {
		return err
	}
	if err := change(&c); err != nil {
		return err
	}
	after, err := encode(c)
	if err != nil || bytes.Equal(before, after) {
		return err
	}
	if err := atomicfile.MkdirAll(filepath.Dir(paths.ClusterFile), 0o700); err != nil {
		return fmt.Errorf("write cluster settings and servers: %w", err)
	}
	return atomicfile.Write(paths.ClusterFile, after, 0o600)
}

func encode(c Cluster) ([]byte, error) {
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode cluster settings and servers: %w", err)
	}
	return append(text, '\n'), nil
}

// Remove removes the file, so that the machine counts as one that has not joined.
func Remove(paths config.Paths) error {
	writing.Lock()
	defer writing.Unlock()
	return atomicfile.Remove(paths.ClusterFile)
}
