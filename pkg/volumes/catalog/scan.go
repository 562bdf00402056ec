package catalog

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const (
	// readTimeout limits the list of a location, and the requests for each of its repositories.
	readTimeout   = 30 * time.Second
	parallelReads = 8
)

// Read returns the repositories in a location.
func (c *Catalogs) Read(ctx context.Context, at repository.Location) ([]Entry, error) {
	limited, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	names, err := c.stores.Names(limited, at)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	s, err := readSecrets(c.paths)
	if err != nil {
		return nil, err
	}
	entries := make([]Entry, len(names))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(parallelReads)
	for i, name := range names {
		reads.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, readTimeout)
			defer cancel()
			e, err := c.read(ctx, s, at, name)
			if errors.Is(err, repository.ErrMissing) { // it is being created or deleted
				return nil
			}
			entries[i] = e
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(entries, func(e Entry) bool { return e.Record.Name == "" }), nil
}

// Findings are the result of a scan.
type Findings struct {
	Added      []repository.Stored // backups that the cluster did not know, or had lost
	Unreadable []Entry             // repositories that it still does not know
}

// Unexpected reports whether the entry is unreadable although it seems to have backups of this cluster.
func (e Entry) Unexpected() bool {
	return e.Err != nil && !errors.Is(e.Err, errOtherCluster) && !errors.Is(e.Err, errNoCatalog)
}

// Scan adds the backups in a location to the cluster state. It changes no file, and is safe to repeat.
func (c *Catalogs) Scan(ctx context.Context, cluster *volumes.Cluster, at repository.Location) (f Findings, err error) {
	entries, err := c.Read(ctx, at)
	if err != nil || len(entries) == 0 {
		return f, err
	}
	existing, err := cluster.Volumes(ctx)
	if err != nil {
		return f, err
	}
	for _, e := range entries {
		known, err := c.records.Get(ctx, e.Record.Name)
		if err != nil {
			return f, err
		}
		regained, err := c.regain(ctx, cluster, &known, at)
		if err != nil {
			return f, err
		}
		f.add(known, regained)
		if known.Name == "" && e.Err != nil {
			f.Unreadable = append(f.Unreadable, e)
			continue
		}
		isCopy := known.Name != "" && !known.Location.Same(at)
		if isCopy {
			continue
		}
		if e.Err == nil {
			// Otherwise the claim protects the last backup.
			unclaimed := !slices.ContainsFunc(existing, func(v volumes.Volume) bool { return v.PV.Name == e.Record.Volume })
			added, err := c.adopt(ctx, e, unclaimed)
			if err != nil {
				return f, err
			}
			f.add(e.Record, added)
		}
		if err := c.recallMarks(ctx, e); err != nil {
			return f, err
		}
	}
	return f, nil
}

func (f *Findings) add(r repository.Record, backups []repository.Backup) {
	for _, b := range backups {
		f.Added = append(f.Added, repository.Stored{Backup: b, Repository: r})
	}
}

// regain records where a lost repository is now, and returns its backups. It leaves others alone.
func (c *Catalogs) regain(ctx context.Context, cluster *volumes.Cluster, r *repository.Record, at repository.Location) ([]repository.Backup, error) {
	if r.Name == "" {
		return nil, nil
	}
	gone, err := cluster.GoneWithServer(ctx, r.Location)
	lost := gone || r.Lost || r.Missing()
	if err != nil || !lost {
		return nil, err
	}
	r.Location = at
	return r.Backups, c.records.Change(ctx, *r, func(now *repository.Record) {
		now.Location, now.Lost, now.Checks = at, false, repository.Checks{}
		now.SetFound()
	})
}
