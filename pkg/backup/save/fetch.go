package save

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// SnapshotsPath is the path on API servers that lists the server's snapshots. Each file is below it. Only servers may use it.
const SnapshotsPath = "/v1-kelp/snapshots/"

// ServeSnapshots handles SnapshotsPath. The caller must check that the client is a server.
func (s *Scheduler) ServeSnapshots(w http.ResponseWriter, r *http.Request) {
	list, err := s.source().List()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	name := strings.TrimPrefix(r.URL.Path, SnapshotsPath)
	if name == "" {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(list) // the client reports a truncated list
		return
	}
	i := slices.IndexFunc(list, func(e store.Entry) bool { return e.Name == name })
	if i < 0 {
		http.Error(w, "the server has no such snapshot", http.StatusNotFound)
		return
	}
	http.ServeFile(w, r, list[i].Location)
}

// Remote is a snapshot on another server.
type Remote struct {
	store.Entry
	from   Source
	server server
}

// OnOtherServers returns the snapshots of the other servers, and an error for each server that has not listed them.
func OnOtherServers(ctx context.Context, from Source) (all []Remote, failed []error) {
	servers, err := serversOf(ctx, from)
	if err != nil {
		return nil, []error{fmt.Errorf("list servers: %w", err)}
	}
	servers = slices.DeleteFunc(servers, func(s server) bool { return s.name == from.Node })
	answers := fanout.Ask(ctx, servers, memberTimeout, func(ctx context.Context, s server) (list []store.Entry, err error) {
		err = withServer(from, s, func(client peer.Client) error { return client.Call(ctx, http.MethodGet, SnapshotsPath, nil, &list) })
		return list, err
	})
	for _, a := range answers {
		if a.Err != nil {
			failed = append(failed, fmt.Errorf("list the snapshots of server %s: %w", a.Machine.name, a.Err))
		}
		for _, e := range a.Value {
			all = append(all, Remote{Entry: e, from: from, server: a.Machine})
		}
	}
	return all, failed
}

// WithFile calls use with a download of the snapshot, which is not verified.
func (r Remote) WithFile(ctx context.Context, use func(file string) error) error {
	download := func(to *os.File) error {
		err := withServer(r.from, r.server, func(client peer.Client) error {
			res, err := client.Open(ctx, http.MethodGet, SnapshotsPath+r.Name, nil)
			if err != nil {
				return err
			}
			defer res.Body.Close()
			_, err = io.Copy(to, res.Body)
			return err
		})
		if err != nil {
			return fmt.Errorf("download snapshot from server %s: %w", r.server.name, err)
		}
		return nil
	}
	return store.WithDownload(r.from.Paths, download, use)
}
