package save

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// FilesPath is the path on API servers for the files that a server adds to snapshots. Only servers may
// read it.
const FilesPath = "/v1-kelp/snapshot-files"

// filesTimeout is the limit for all files of a server. The API server ends a request after a minute.
const filesTimeout = time.Minute

// part is a line of JSON in the response for FilesPath: a file, whose content follows, or the end. With
// the content in the JSON, a large file would need five times its size in memory.
type part struct {
	Name    string   `json:"name,omitempty"`
	Size    int      `json:"size,omitempty"`
	End     bool     `json:"end,omitempty"`
	Missing []string `json:"missing,omitempty"` // at the end
}

// ServeFiles sends the files of this server to another one that saves a snapshot. The caller must check
// that the client is a server.
func (s *Scheduler) ServeFiles(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/octet-stream")
	out := json.NewEncoder(w)
	missing, err := ownFiles(s.source(), func(f snapshotfile.File) error {
		err := out.Encode(part{Name: f.Name, Size: len(f.Content)})
		if err == nil {
			_, err = w.Write(f.Content)
		}
		return err
	})
	if err == nil {
		_ = out.Encode(part{End: true, Missing: missing}) // the client may have disconnected
	}
}

// allFiles calls add for the files of all servers, and returns what is missing. A server that does not
// respond does not prevent the snapshot.
func allFiles(ctx context.Context, from Source, data records.Source, r Request, add func(snapshotfile.File) error) (missing []string, err error) {
	machines, err := machinesOf(ctx, data)
	if err != nil {
		return nil, err
	}
	var writeErr error
	collect := func(server string, read func(add func(snapshotfile.File) error) ([]string, error)) {
		files, err := read(func(f snapshotfile.File) error {
			writeErr = add(snapshotfile.File{Name: server + "/" + f.Name, Content: f.Content})
			return writeErr
		})
		if err != nil {
			missing = append(missing, fmt.Sprintf("the files of server %s: %v", server, err))
		}
		for _, file := range files {
			missing = append(missing, fmt.Sprintf("a file of server %s: %s", server, file))
		}
	}
	collect(from.Node, func(add func(snapshotfile.File) error) ([]string, error) { return ownFiles(from, add) })
	for _, m := range machines {
		if m.Role != registry.Server || m.Name == from.Node || writeErr != nil {
			continue
		}
		collect(m.Name, func(add func(snapshotfile.File) error) ([]string, error) {
			if r.stopped || r.local {
				return nil, errors.New("the snapshot was saved without the other servers")
			}
			if m.API == "" { // a server registers its address when it has started
				return nil, errors.New("it has not finished its first start")
			}
			rest, err := kubeclient.Config(from.kubeconfig())
			if err != nil {
				return nil, err
			}
			client, err := peer.ForConfig(rest)
			if err != nil {
				return nil, err
			}
			defer utilnet.CloseIdleConnectionsFor(client.HTTP.Transport) // the next snapshot is hours away
			return remoteFiles(ctx, client.At(m.API), add)
		})
	}
	return missing, writeErr
}

// remoteFiles is like ownFiles, for another server.
func remoteFiles(ctx context.Context, server peer.Client, add func(snapshotfile.File) error) (missing []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, filesTimeout)
	defer cancel()
	res, err := server.Open(ctx, http.MethodGet, FilesPath, nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	for in := bufio.NewReader(res.Body); ; {
		var p part
		line, err := in.ReadBytes('\n')
		if err == nil {
			err = json.Unmarshal(line, &p)
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil, io.ErrUnexpectedEOF
		case err != nil:
			return nil, err
		case p.End:
			return p.Missing, nil
		case !filepath.IsLocal(p.Name) || filepath.Clean(p.Name) != p.Name:
			return nil, fmt.Errorf("it has sent the invalid name %q", p.Name)
		case p.Size < 0 || p.Size > snapshotfile.MaxFile:
			return nil, fmt.Errorf("it has sent the invalid size %d for %s", p.Size, p.Name)
		}
		content := make([]byte, p.Size)
		if _, err := io.ReadFull(in, content); err != nil {
			return nil, fmt.Errorf("read %s: %w", p.Name, err)
		}
		if err := add(snapshotfile.File{Name: p.Name, Content: content}); err != nil {
			return nil, err
		}
	}
}

// machinesOf returns the machines of the cluster in a datastore.
func machinesOf(ctx context.Context, from records.Source) (list []registry.Machine, err error) {
	res, err := from.Get(ctx, backup.MachinesKey, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("list machines: %w", err)
	}
	for _, kv := range res.Kvs {
		m, err := backup.DecodeDocument[registry.Machine](kv)
		if err == nil && m.State == registry.Joined {
			list = append(list, m)
		}
	}
	return list, nil
}
