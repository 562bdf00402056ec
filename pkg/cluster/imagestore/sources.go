package imagestore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/internal/attempts"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// sources are the other servers, from which this one gets blobs. It is not safe for concurrent use.
type sources struct {
	client client
	peers  []target // in the order in which they are asked

	backupFirst bool // a blob was only in the backup
}

// sources returns the other servers, starting with the one that has a name.
func (s *Server) sources(first string) (*sources, error) {
	peers, err := otherServers(s.cfg, false)
	from := &sources{client: s.client, peers: peers}
	if i := slices.IndexFunc(peers, func(p target) bool { return p.name == first }); i >= 0 {
		from.prefer(i)
	}
	return from, err
}

func (s *sources) prefer(i int) { s.peers[0], s.peers[i] = s.peers[i], s.peers[0] }

// get returns the response of the first server that has a blob, which the next call asks first.
func (s *sources) get(ctx context.Context, d digest.Digest) (*http.Response, error) {
	var failures []error
	for i, p := range s.peers {
		response, err := s.client.do(ctx, p, http.MethodGet, blobsPath+d.String(), nil)
		if err == nil {
			s.prefer(i)
			return response, nil
		}
		failures = append(failures, fmt.Errorf("server %s: %w", p.name, err))
	}
	if len(failures) == 0 {
		return nil, fmt.Errorf("blob %s is missing", d)
	}
	return nil, fmt.Errorf("blob %s is missing; %s", d, attempts.Join(failures...).Error())
}

// copy stores a blob of another server. The function report may be nil.
func (s *sources) copy(ctx context.Context, d ocispec.Descriptor, to *blobs, report func(read int64)) error {
	response, err := s.get(ctx, d.Digest)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	err = to.write(ctx, d, &counter{Reader: response.Body, report: report})
	if full, ok := errors.AsType[*disk.FullError](err); ok {
		return full
	}
	if err != nil {
		return fmt.Errorf("copy blob %s from server %s: %w", d.Digest, s.peers[0].name, err)
	}
	return nil
}
