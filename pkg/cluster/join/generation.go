package join

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
)

// ReportOf returns the report of a server, host:port, to this machine as a node. A server that is
// starting passes its addresses.
func ReportOf(ctx context.Context, paths config.Paths, server string, starting []netip.Addr) (report Report, err error) {
	path := epochPath
	if len(starting) > 0 {
		path += "?" + url.Values{startingAt: {starting[0].String()}}.Encode()
	}
	err = (&Member{paths: paths}).request(ctx, server, true, func(ctx context.Context, c *Client) error {
		return c.do(ctx, http.MethodGet, path, nil, &report)
	})
	return report, err
}

// Supersede notifies a server, host:port, that this one has newer data.
func Supersede(ctx context.Context, paths config.Paths, server string, own fencing.Known) error {
	asServer, err := pki.LoadClientTLS(paths, pki.Kelp)
	if err != nil {
		return err
	}
	c := NewClient(server, asServer, token.Token{})
	defer c.Close()
	return c.do(ctx, http.MethodPost, epochPath, own, &struct{}{})
}

// Ping returns the header with the generation of a server, host:port. It is empty for versions that
// send none.
func Ping(ctx context.Context, client *http.Client, server string) (generation string, err error) {
	res, err := peer.Client{HTTP: client}.At(server).Open(ctx, http.MethodGet, "/ping", nil)
	if err != nil {
		return "", nameServer(server, err)
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(res.Body, maxBody)) // so that the connection stays open
	return res.Header.Get(fencing.Header), nil
}

// Accept returns fencing.ErrOutdated if a server's generation, as Ping returns it, is older than what
// this machine has seen.
func (m *Member) Accept(server, generation string) error {
	g, found := fencing.Decode(generation)
	if !found {
		return nil
	}
	_, replaced, err := pki.ServerCAHashes(m.paths)
	if err != nil {
		return err
	}
	if err := m.seen().Accept(g, replaced); err != nil {
		return fmt.Errorf("server %s: %w; if that data is all that is left, start that server once with --cluster-reset", server, err)
	}
	return nil
}

// seen returns the newest generation that this machine has seen. Without a valid file it accepts any.
func (m *Member) seen() (g fencing.Generation) {
	if _, err := atomicfile.ReadJSON(m.paths.Generation, &g); err != nil {
		return fencing.Generation{}
	}
	return g
}

// see stores the generation of the server that this machine follows.
func (m *Member) see(generation string, known bool) error {
	g, found := fencing.Decode(generation)
	switch seen := m.seen(); {
	case !found && known:
		return nil
	case known && seen.ID == g.ID:
		g.Stage = max(g.Stage, seen.Stage) // a server that is joining has none
	}
	if err := atomicfile.MkdirAll(filepath.Dir(m.paths.Generation), 0o700); err != nil {
		return fmt.Errorf("write generation of the cluster: %w", err)
	}
	return atomicfile.WriteJSON(m.paths.Generation, g)
}

// current returns a request that is sent only to a server that is not outdated. If generation is not
// nil, it is set to that of the server.
func (m *Member) current(known bool, generation *string, do func(context.Context, *Client) error) func(context.Context, *Client) error {
	return func(ctx context.Context, c *Client) error {
		header, err := Ping(ctx, c.peer.HTTP, c.server)
		if err == nil && known {
			err = m.Accept(c.server, header)
		}
		if err != nil {
			return err
		}
		if generation != nil {
			*generation = header
		}
		return do(ctx, c)
	}
}
