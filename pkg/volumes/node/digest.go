package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// maxLinked is about how many files with several links a digest keeps in memory.
const maxLinked = 100_000

// checksum is a SHA-256 hash.
type checksum = [sha256.Size]byte

// digest does a digest job.
func (t *task) digest(ctx context.Context, at job.Target) (*job.Sums, error) {
	if t.Digest == nil {
		return nil, errors.New("invalid job")
	}
	var path string
	var err error
	if t.Digest.Staged {
		path, err = t.storage().Staging(at.Directory, t.Operation).Staged()
	} else {
		path, err = t.sourcePath(at)
	}
	if err != nil {
		return nil, err
	}
	d := digester{root: path, prefix: t.Digest.Prefix, reader: newFileReader()}
	d.reader.shallow = t.Digest.Shallow
	return d.read(ctx, maxLinked)
}

// digestOf returns the digest of the files in a directory, except for one path, which may be "". It reads the
// files with several links in batches of about a size, and each of them once.
func digestOf(ctx context.Context, path, except string, batchSize uint64) (*job.Sums, error) {
	d := digester{root: path, except: except, reader: newFileReader()}
	return d.read(ctx, batchSize)
}

func (d *digester) read(ctx context.Context, batchSize uint64) (*job.Sums, error) {
	if len(d.prefix) >= sha256.Size {
		return nil, fmt.Errorf("invalid prefix %x", d.prefix)
	}
	err := restic.View(d.root, func() error {
		linked, err := d.addUnlinked(ctx)
		if err != nil {
			return err
		}
		batches := (linked + batchSize - 1) / batchSize
		for batch := range batches {
			if err := d.addLinked(ctx, batch, batches); err != nil {
				return err
			}
		}
		return nil
	})
	return &d.parts, err
}

// digester computes a digest.
type digester struct {
	root   string
	prefix []byte
	except string // the path of a file that does not count, or ""
	reader *fileReader
	parts  job.Sums
}

func (f file) key() checksum { return sha256.Sum256([]byte(f.path)) }

// isLinked reports whether a file has hard links that restic keeps. It copies those of other types as
// separate files.
func (f file) isLinked() bool { return isRegular(&f.status) && f.status.Nlink > 1 }

func (d *digester) selects(key checksum) bool { return bytes.HasPrefix(key[:], d.prefix) }

// addUnlinked adds the files with one name, and returns the number of the other names.
func (d *digester) addUnlinked(ctx context.Context) (linked uint64, err error) {
	err = visitAll(ctx, d.root, func(f file) error {
		// restic leaves out sockets. They have no data, and work only while their process runs.
		isSocket := f.status.Mode&unix.S_IFMT == unix.S_IFSOCK
		if f.isLinked() {
			linked++
			return nil
		}
		if isSocket || f.path == d.except || !d.selects(f.key()) {
			return nil
		}
		sum, err := d.reader.checksum(ctx, f)
		d.addName(f, sum)
		return err
	})
	return linked, err
}

// inode identifies a file. The subvolumes of btrfs have their own numbers.
type inode struct{ device, number uint64 }

// linkGroup is a file with several links. Those outside the volume do not count.
type linkGroup struct {
	names int
	keys  [4]uint64 // the sum of the keys of the names
	first checksum  // the lowest key
	sum   checksum  // of the file, or zero until it is read
}

// addLinked adds one batch of the files with several links, and which of their names belong together.
func (d *digester) addLinked(ctx context.Context, batch, batches uint64) error {
	groups := map[inode]linkGroup{}
	err := visitAll(ctx, d.root, func(f file) (err error) {
		if !f.isLinked() || spread(f.status.Ino)%batches != batch {
			return nil
		}
		id, key := inode{f.status.Dev, f.status.Ino}, f.key()
		g := groups[id]
		if g.names == 0 || slices.Compare(key[:], g.first[:]) < 0 {
			g.first = key
		}
		g.names++
		addTo(&g.keys, key)
		if d.selects(key) {
			if g.sum == (checksum{}) {
				g.sum, err = d.reader.checksum(ctx, f)
			}
			d.addName(f, g.sum)
		}
		groups[id] = g
		return err
	})
	for _, g := range groups {
		if g.names > 1 && d.selects(g.first) {
			addTo(&d.partOf(g.first).Sum, sha256.Sum256(fmt.Append(nil, "links", g.keys)))
		}
	}
	return err
}

// spread mixes the bits of an inode number, because file systems allocate these in patterns.
func spread(number uint64) uint64 { return number * 0x9e3779b97f4a7c15 >> 32 }

func (d *digester) partOf(key checksum) *job.Part { return &d.parts[key[len(d.prefix)]] }

func (d *digester) addName(f file, sum checksum) {
	key := f.key()
	part := d.partOf(key)
	addTo(&part.Sum, sha256.Sum256(append(key[:], sum[:]...)))
	part.Names++
	part.Path = ""
	if part.Names == 1 {
		part.Path = quotePath(f.path)
	}
}

func addTo(sum *[4]uint64, hash checksum) {
	for i := range sum {
		sum[i] += binary.BigEndian.Uint64(hash[8*i:])
	}
}

// quotePath returns a path for a message. The result is short, and is UTF-8.
func quotePath(path string) string { return printable.Shorten(strconv.QuoteToASCII(path), 300) }
