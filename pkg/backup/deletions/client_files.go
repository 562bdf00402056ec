package deletions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// downloadTimeout is the limit for one file. The API server ends a request after a minute.
const downloadTimeout = time.Minute

func errMissing(name string) error {
	return hint.Wrap(fmt.Errorf("there is no snapshot %q", name), "kelp snapshot list --deleted shows the snapshots of deleted objects")
}

func lacksFile(err error) bool {
	return errors.Is(err, peer.ErrNotFound) || errors.Is(err, peer.ErrUnsupported)
}

// WithFile calls use with the file of a snapshot. If this server lacks the file, or its own is damaged, it takes that
// of another server, and deletes the download afterwards.
func (c Client) WithFile(ctx context.Context, name string, use func(file string) error) error {
	if NamespaceOf(name) == "" {
		return errMissing(name)
	}
	own := dirOf(c.paths).file(name)
	err := c.check(own)
	if err == nil {
		return use(own)
	}
	var failed []error
	if !errors.Is(err, os.ErrNotExist) {
		failed = append(failed, err)
	}
	servers, err := c.servers(ctx)
	if err != nil {
		return errors.Join(append(failed, fmt.Errorf("find snapshot %s on other servers: %w", name, err))...)
	}
	for _, s := range servers[1:] {
		isIntact := false
		err := store.WithDownload(c.paths, func(f *os.File) error { return s.download(ctx, name, f) }, func(file string) error {
			if err := c.check(file); err != nil {
				return err
			}
			isIntact = true
			return use(file)
		})
		if isIntact {
			return err
		}
		if !lacksFile(err) {
			failed = append(failed, fmt.Errorf("download snapshot %s from server %s: %w", name, s.name, err))
		}
	}
	if len(failed) == 0 {
		return errMissing(name)
	}
	return errors.Join(failed...)
}

// check returns an error if a file is missing or damaged. A file from before the old CAs were distrusted passes:
// the caller opens it with the token of its time.
func (c Client) check(file string) error {
	_, err := backup.Keyring{Paths: c.paths}.Open(file)
	if errors.Is(err, backup.ErrNoToken) {
		return nil
	}
	return err
}

func (s server) download(ctx context.Context, name string, to io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	res, err := s.client.Open(ctx, http.MethodGet, Path+name, nil)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	_, err = io.Copy(to, res.Body)
	return err
}

// Delete deletes a snapshot on all servers. It returns an error for each server that may still have it.
func (c Client) Delete(ctx context.Context, name string) error {
	if NamespaceOf(name) == "" {
		return errMissing(name)
	}
	servers, err := c.servers(ctx)
	if err != nil {
		return hint.Wrap(fmt.Errorf("delete snapshot %s: %w", name, err), "check that kelp is running with kelp status")
	}
	var failed []error
	found := false
	for _, a := range fanout.Ask(ctx, servers, askTimeout, func(ctx context.Context, s server) ([]byte, error) {
		return s.client.Read(ctx, http.MethodDelete, Path+name, nil)
	}) {
		if lacksFile(a.Err) {
			continue
		}
		found = true
		if a.Err != nil {
			failed = append(failed, fmt.Errorf("delete snapshot %s on server %s: %w", name, a.Machine.name, a.Err))
		}
	}
	if !found {
		return errMissing(name)
	}
	return errors.Join(failed...)
}
