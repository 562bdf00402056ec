package store

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Places are where a command that only reads a snapshot looks for it.
type Places struct {
	Dir  Dir
	S3   config.S3
	Keys backup.Keyring
	API  func() (kubernetes.Interface, error) // for the credentials of the bucket
}

// WithFile calls use with the file for a name, a path or a URL. A name that the directory lacks is
// looked up in the bucket. A download is not verified, and is deleted afterwards.
func (p Places) WithFile(ctx context.Context, source string, use func(file string) error) error {
	u, remote, err := ParseURL(source)
	missing := hint.Wrap(fmt.Errorf("there is no snapshot %q", source), "kelp snapshot list shows those of this server, and with --s3 those in the bucket")
	var local string
	if err == nil && !remote {
		local, err = p.Dir.Resolve(source)
	}
	switch {
	case err != nil:
		return err
	case source == "":
		return missing
	case remote:
		p.S3.Bucket, p.S3.Folder = u.Bucket, u.Folder
	case atomicfile.Exists(local):
		return use(local)
	case p.S3.Bucket == "" || strings.Contains(source, "/"):
		return missing
	default:
		u.Name = source
	}
	b, err := OpenBucket(ctx, p.S3, p.API)
	if err != nil {
		return err
	}
	name, err := b.find(ctx, u.Name, p.Keys.ClusterHash())
	if name == "" {
		return cmp.Or(err, missing)
	}
	download := func(f *os.File) error {
		if err := b.copyTo(ctx, name, f); err != nil {
			return fmt.Errorf("download snapshot from %s: %w", b.URL(name), err)
		}
		return nil
	}
	return WithDownload(p.Keys.Paths, download, use)
}

// find returns the full name of a copy, or of the newest one for "". It is "" if there is none.
func (b *Bucket) find(ctx context.Context, name, caHash string) (string, error) {
	if name == "" {
		return b.newest(ctx, caHash)
	}
	list, err := b.List(ctx)
	if err != nil {
		return "", err
	}
	var names []string
	for _, c := range list {
		names = append(names, c.Name)
		if slices.Contains([]string{name, name + Compressed, name + Extension}, c.Name) {
			return c.Name, nil
		}
	}
	return onlyWithPrefix(names, name)
}
