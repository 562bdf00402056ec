package imagestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// replication copies the blobs of an import to the servers.
type replication struct {
	client   client
	servers  []answer // this one first
	images   []imported.Image
	progress progress.Func
}

// serverEvent is an event of the server with an index.
type serverEvent struct {
	server int
	copyEvent
}

// run calls commit when a majority has the blobs, and returns how many servers that are. They keep the
// blobs until it returns.
func (r replication) run(ctx context.Context, stage staging, commit func() error) (copies int, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	events := make(chan serverEvent)
	start := func(server int, request copyRequest) {
		to := r.servers[server].target
		report := func(e copyEvent) {
			select {
			case events <- serverEvent{server, e}:
			case <-ctx.Done():
			}
		}
		running.Go(func() { report(copyEvent{Error: r.request(ctx, to, request, report).Error()}) })
	}
	start(0, copyRequest{Images: r.images, Staging: stage.Name})
	servers, states := slices.Clone(r.servers), make([]copyEvent, len(r.servers))
	for i := range servers {
		servers[i].err = nil // it may be back
	}
	for copies < majority(servers) {
		var e serverEvent
		select {
		case e = <-events:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
		states[e.server] = e.copyEvent
		switch {
		case e.Error != "" && e.server == 0:
			return 0, fmt.Errorf("server %s: %s", servers[0].name, e.Error)
		case e.Error != "":
			servers[e.server].err = errors.New(e.Error)
		case e.Done && e.server == 0:
			for i := 1; i < len(servers); i++ {
				start(i, copyRequest{Images: r.images, From: servers[0].name})
			}
		}
		if err := checkMajority(servers); err != nil {
			return 0, err
		}
		copies = r.report(states)
	}
	return copies, commit()
}

// report reports the progress, and returns how many servers are done.
func (r replication) report(states []copyEvent) (done int) {
	var copied int64 // by the fastest of the others
	for _, s := range states {
		if s.Done {
			done++
		} else if s.Error == "" {
			copied = max(copied, s.Copied)
		}
	}
	if done < majority(r.servers) {
		r.progress.Bytes("Copying to servers", copied, 0)
	}
	return done
}

// request reports the events of a server, and returns why they ended. It is never nil.
func (r replication) request(ctx context.Context, to target, request copyRequest, report func(copyEvent)) error {
	response, err := r.client.do(ctx, to, http.MethodPost, copyPath, request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for lines := json.NewDecoder(response.Body); ; {
		var e copyEvent
		if err := lines.Decode(&e); err != nil {
			return fmt.Errorf("connection lost: %w", err)
		}
		if e.Error != "" {
			return errors.New(e.Error)
		}
		report(e)
	}
}
