package store

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

const S3Scheme = "s3://"

// URL is a folder of a bucket, or a snapshot in it.
type URL struct {
	Bucket, Folder string
	Name           string // "" for the newest snapshot
}

// ParseURL parses s3://BUCKET[/FOLDER][/NAME]. Remote is false for the path of a file.
func ParseURL(text string) (u URL, remote bool, err error) {
	rest, remote := strings.CutPrefix(text, S3Scheme)
	if !remote {
		return u, false, nil
	}
	u.Bucket, u.Folder, _ = strings.Cut(rest, "/")
	if isSnapshot(u.Folder) {
		u.Folder, u.Name = path.Split(u.Folder)
	}
	if u.Folder = strings.Trim(u.Folder, "/"); u.Bucket == "" || slices.Contains(strings.Split(u.Folder, "/"), "..") {
		return u, true, fmt.Errorf("invalid URL %q: want s3://bucket/folder or s3://bucket/folder/name", text)
	}
	return u, true, nil
}

// Fetch downloads a snapshot if source is s3://bucket/folder/name, or the newest one if it is
// s3://bucket/folder. It uses the configured object store without the API server, and returns the path
// of the local file. The path of a directory means its newest snapshot. Other paths are returned unchanged.
func Fetch(ctx context.Context, owner Owner, ring backup.Keyring, source string) (string, error) {
	u, remote, err := ParseURL(source)
	if err != nil {
		return source, err
	}
	if namespace := NamespaceInName(source); namespace != "" {
		return "", snapshotfile.ErrOneNamespace(source, namespace)
	}
	if !remote {
		return newestIfDirectory(source, ring)
	}
	store := owner.S3
	store.Bucket, store.Folder = u.Bucket, u.Folder
	if store.InstanceRole {
		store.AuthFrom = "" // the Secret cannot be read
	}
	b, err := OpenBucket(ctx, store, noAPI)
	if err != nil {
		return "", err
	}
	name := u.Name
	if name == "" {
		if name, err = b.newest(ctx, ring.ClusterHash()); err != nil {
			return "", err
		}
	}
	if name == "" { // a snapshot can have any name
		if u.Folder == "" || !b.exists(ctx, u.Folder) {
			return "", fmt.Errorf("%s has no snapshots: check the bucket and the folder", source)
		}
		b.cfg.Folder, name = path.Split(u.Folder)
	}
	e, err := b.Download(ctx, ring, name, owner.Dir)
	if err != nil && u.Name == "" {
		err = fmt.Errorf("%w; to restore an older snapshot, add its name from kelp snapshot list --s3 to the URL", err)
	}
	return e.Location, err
}

// newest returns the name of the newest copy of the cluster with a CA hash, "" if there are no copies.
func (b *Bucket) newest(ctx context.Context, caHash string) (name string, err error) {
	var list []Copy
	if err := b.retry(ctx, func(ctx context.Context) (_ bool, err error) {
		list, err = b.List(ctx)
		return false, err
	}); err != nil || len(list) == 0 {
		return "", err
	}
	var found []Entry
	own := 0
	// After the clock was set back, the last upload has an early name.
	lastUpload := slices.MaxFunc(list, func(a, b Copy) int { return a.Copied.Compare(b.Copied) }).Copied
	hasLastUpload := false
	for _, c := range slices.Backward(list) {
		var d Entry
		if err := b.retry(ctx, func(ctx context.Context) (_ bool, err error) {
			d, err = b.entry(ctx, c.Name)
			return false, err
		}); err != nil {
			return "", err
		}
		found = append(found, d)
		if d.mayHave(caHash) && d.Created.Before(time.Now()) {
			own++
		}
		hasLastUpload = hasLastUpload || c.Copied.Equal(lastUpload)
		if own >= comparedCopies && hasLastUpload {
			break
		}
	}
	if name, err = chooseNewest(found, caHash); err != nil {
		err = fmt.Errorf("%s: %w", b.URL(""), err)
	}
	return name, err
}

// comparedCopies is how many of a cluster's newest copies must have one history.
const comparedCopies = 10

func (e Entry) mayHave(caHash string) bool {
	return caHash == "" || e.CAHash == "" || e.CAHash == caHash
}

// chooseNewest returns the newest copy of the cluster that had a CA hash. The list starts with the
// newest one. The copy can have newer CAs: an old token must not select old data.
func chooseNewest(list []Entry, caHash string) (string, error) {
	i := slices.IndexFunc(list, func(d Entry) bool { return d.mayHave(caHash) })
	if i < 0 {
		return "", fmt.Errorf("none of the %d snapshots has the CA hash %.12s… of the token: check the folder and the token", len(list), caHash)
	}
	if list[i].Cluster == "" {
		return list[i].Name, nil
	}
	own := slices.DeleteFunc(slices.Clone(list), func(d Entry) bool { return d.Cluster != list[i].Cluster })
	// A name has the time before the volumes were backed up.
	slices.Reverse(own)
	slices.SortStableFunc(own, func(a, b Entry) int { return a.Created.Compare(b.Created) })
	own = placeFuture(own, time.Now())
	newest := own[len(own)-1]
	for _, d := range slices.Backward(own) {
		if d.Epoch.ID != newest.Epoch.ID && !newest.Epoch.At.IsZero() && d.Created.After(newest.Epoch.At) {
			return "", fmt.Errorf("two copies of the cluster save snapshots there, %s and %s, or a clock was wrong: add the name of one to the URL or path", newest.Name, d.Name)
		}
	}
	if rival, found := rivalOf(own); found {
		if newest.Created.Sub(rival.Created) < time.Minute { // two servers have saved together
			return rival.Name, nil
		}
		log.L.WithField("name", rival.Name).
			Warn("a snapshot with an earlier date has more writes; if the clock was set back, add its name to the URL or path")
	}
	return newest.Name, nil
}
