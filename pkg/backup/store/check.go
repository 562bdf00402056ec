package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// structureInterval is the longest time between two checks of the structure.
const structureInterval = 24 * time.Hour

// checkStructure compares the bucket with the ledger, and marks the snapshots to upload again. A server
// checks its own copies, and the first one also those of former servers.
func (u *Uploader) checkStructure(ctx context.Context, b *Bucket, owner Owner, list []Entry) error {
	in, err := inventoryOf(ctx, b)
	if err != nil {
		return err
	}
	servers, err := u.Servers(ctx)
	if err != nil {
		return err
	}
	o, err := originOf(owner)
	if err != nil {
		return err
	}
	first := !slices.ContainsFunc(servers, func(name string) bool { return name < owner.Node })
	u.ledger.compare(in, owner.Node, func(m snapshotfile.Metadata) bool {
		adopted := first && !slices.Contains(servers, m.Node)
		responsible := m.Node == owner.Node || adopted
		// A restored copy of this cluster, or its original, can have other keys by now.
		ancestor := o.epoch.Supersedes(m.Epoch) && m.Created.Before(o.epoch.At)
		related := o.current(m) || ancestor
		return responsible && related && readable(owner.Paths, m)
	}, u.Now())
	if hash, err := pki.ClusterHash(owner.Paths); err == nil && in.keys[backup.KeysName(hash, o.epoch.ID)].Size == 0 {
		u.keysVersion = ""
	}
	for _, e := range list {
		isComplete := e.Uploaded == b.URL(e.Name) && !e.AwaitsImages
		if e.Problem == "" && isComplete && o.current(e.Metadata) && e.Node == owner.Node {
			err = errors.Join(err, u.repair(in, e))
		}
	}
	return errors.Join(err, u.ledger.write(owner.Paths))
}

// repair marks a snapshot as not uploaded if the bucket lacks a part of it.
func (u *Uploader) repair(in inventory, e Entry) error {
	intact := in.hasSnapshot(e.Name) && !u.ledger.Objects[e.Name].Damaged
	for blob := range in.described[e.Name].Images {
		s, found := u.ledger.Objects[path.Join(imagesDir, blob)]
		if !found || s.Damaged {
			u.validBlobs[blob] = false
			intact = intact && len(e.LacksImages) > 0 // another upload would not help
		}
	}
	if intact {
		return nil
	}
	// A store that damages each upload must not keep the line busy.
	last, again := u.repaired[e.Name]
	u.repaired[e.Name], e.Uploaded = last.after(fmt.Errorf("the bucket has lost snapshot %s again", e.Name), u.Now()), ""
	if again {
		u.failed[e.Name] = u.repaired[e.Name]
	}
	return e.save()
}

// checkData reads an object of the ledger.
func (u *Uploader) checkData(ctx context.Context, b *Bucket, owner Owner, name string) error {
	s := u.ledger.Objects[name]
	switch err := b.checkObject(ctx, owner, name, s.SHA256); {
	case errors.Is(err, imagestore.ErrDamaged):
		s.Damaged, u.unchecked = true, true
		u.ledger.lose(name, u.Now())
	case err != nil:
		u.unchecked = errors.Is(err, fs.ErrNotExist) // only a listing proves that
		return err
	default:
		s.Read = u.Now()
	}
	u.ledger.Objects[name] = s
	return u.ledger.write(owner.Paths)
}

// checkObject downloads and authenticates a blob, or a snapshot with a hash.
func (b *Bucket) checkObject(ctx context.Context, owner Owner, name, sum string) error {
	if !isSnapshot(name) {
		return checkBlob(ctx, b, owner.Paths, name)
	}
	body, err := b.get(ctx, name)
	if err != nil {
		return err
	}
	defer body.Close()
	if err := owner.CheckDir(); err != nil {
		return err
	}
	if err := owner.Dir.create(); err != nil {
		return err
	}
	file := owner.Dir.Path(fmt.Sprint("check-", os.Getpid(), Extension, partialSuffix))
	defer os.Remove(file)
	if err := write(file, func(f *os.File) error {
		_, err := io.Copy(f, body)
		return err
	}); err != nil {
		return fmt.Errorf("download %s: %w", b.URL(name), err)
	}
	return checkFile(owner.Paths, file, sum)
}

func checkBlob(ctx context.Context, f folder, p config.Paths, name string) error {
	keys, err := backup.BlobKeys(p)
	if err != nil {
		return err
	}
	body, err := f.get(ctx, name)
	if err != nil {
		return err
	}
	defer body.Close()
	d, err := digest.FromReader(&decrypted{file: recorded{ReadCloser: body}, key: keys[0]})
	if err == nil && keys[0].Name(d) != path.Base(name) {
		return imagestore.ErrDamaged
	}
	return err
}

// VerifyCopies reads the copies that some snapshots have in this bucket, and their images. It returns
// the URLs of the valid ones.
func (owner Owner) VerifyCopies(ctx context.Context, b *Bucket, list []Entry) (valid []string, problems error) {
	blobs := map[string]error{}
	for _, e := range list {
		if e.Uploaded != b.URL(e.Name) || !readable(owner.Paths, e.Metadata) {
			continue
		}
		d, err := b.description(ctx, e.Name)
		if denied(err) && b.cfg.Retain == 0 {
			return nil, nil // keys that may only write
		}
		if err != nil {
			return valid, errors.Join(problems, err)
		}
		err = b.checkObject(ctx, owner, e.Name, e.SHA256)
		if err == nil {
			err = verifyImages(ctx, b, owner.Paths, e, d.Images, blobs)
		}
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("verify %s: %w", e.Uploaded, err))
			continue
		}
		valid = append(valid, e.Uploaded)
	}
	return valid, problems
}

// verifyImages reads the blobs that a snapshot needs. Checked has the results for the blobs that were read before,
// and is updated.
func verifyImages(ctx context.Context, f folder, p config.Paths, e Entry, blobs map[string]int64, checked map[string]error) error {
	if e.AwaitsImages {
		return errors.New("its imported images are still being uploaded")
	}
	for blob := range blobs {
		name := path.Join(imagesDir, path.Base(blob))
		if _, done := checked[name]; !done {
			checked[name] = checkBlob(ctx, f, p, name)
		}
		if checked[name] != nil {
			return fmt.Errorf("%s of an imported image: %w", name, checked[name])
		}
	}
	return e.ImagesError()
}
