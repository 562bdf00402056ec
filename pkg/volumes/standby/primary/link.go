package primary

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/diskdeath"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	// requestTimeout limits a request for the lease or the record, so that several fit into a lease.
	requestTimeout = 4 * time.Second
	// headStart is how long a server has for a change of the record before the next one is asked, too.
	headStart = 700 * time.Millisecond
)

// link is the way from a pair to its files and to the servers. It implements standby.Link.
type link struct {
	standby.Pair
	machine Machine
	disk    *diskdeath.Watch
	// marked is set while the boundMarker is known to be on the disk. Only Mark uses it.
	marked bool
	// The lease has a connection of its own, so that it never waits behind a copy.
	forLease, forCopies peer.Kept
}

func (l *link) file(name string) string {
	return filepath.Join(l.machine.storage().PairDir(volumedir.Sending, l.ID), name)
}

// has reports whether a marker exists.
func (l *link) has(marker string) bool { return atomicfile.Exists(l.file(marker)) }

// isOnDisk reports whether the directory of the pair can be reached.
func (l *link) isOnDisk() bool { return l.has(".") }

// Mark implements standby.Link. A disk that fails or is not mounted keeps the marker that it has, which is
// always safe. So the pair can be freed there, and armed again when the disk turns out to be dead.
func (l *link) Mark(bound bool) error {
	if l.marked && l.diskFails() {
		return nil
	}
	if bound {
		err := atomicfile.Write(l.file(boundMarker), nil, 0o600)
		l.marked = l.marked || err == nil
		return err
	}
	if !l.isOnDisk() {
		return nil
	}
	err := os.Remove(l.file(boundMarker))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	l.marked = false
	if err != nil {
		return nil // there was none
	}
	return atomicfile.SyncDir(l.file("."))
}

// post sends a request about the pair to a server.
func (l *link) post(ctx context.Context, server, path string, request, response any) error {
	client, err := l.machine.Connect(server)
	if err != nil {
		return err
	}
	return client.Call(ctx, http.MethodPost, standby.Path+l.ID+path, request, response)
}

// Ask implements standby.Link.
func (l *link) Ask(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := l.forLease.Use(l.connectStandby, func(c peer.Client) error {
		return c.Call(ctx, http.MethodPost, standby.Path+l.ID+standby.LeaseRequest, nil, nil)
	})
	if err != nil {
		l.forCopies.Forget() // a copy has no time limit, and would wait for the pings
	}
	return err
}

func (l *link) connectStandby() (peer.Client, error) {
	client, err := l.machine.Connect(l.Standby)
	if err != nil {
		return peer.Client{}, standbyError{l.Standby, err}
	}
	return client, nil
}

// Change implements standby.Link. It returns the first answer of any server. The standby is asked last,
// because its silence is the usual reason.
func (l *link) Change(ctx context.Context, c standby.Change) (standby.Outcome, error) {
	servers, err := l.machine.Servers()
	if err != nil {
		return standby.Outcome{}, err
	}
	servers = slices.DeleteFunc(servers, func(name string) bool { return name == l.Standby })
	servers = append(servers, l.Standby)
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	answers := make(chan standby.Outcome, len(servers))
	failed := make([]error, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() {
			poll.Pause(ctx, time.Duration(i)*headStart)
			var outcome standby.Outcome
			failed[i] = l.post(ctx, server, standby.RecordRequest, c, &outcome)
			if failed[i] == nil {
				answers <- outcome
				cancel()
			}
		})
	}
	asking.Wait()
	if len(answers) == 0 {
		return standby.Outcome{}, fmt.Errorf("no server with quorum responds: %w", errors.Join(failed...))
	}
	return <-answers, nil
}
