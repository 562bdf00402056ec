package store

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// inventory is the content of a folder.
type inventory struct {
	files, images, keys map[string]Copy
	// described has each snapshot of which there is a copy or a description.
	described map[string]description
}

// inventory lists the images first. An upload writes its description before them, so none seems unused.
func inventoryOf(ctx context.Context, f folder) (in inventory, err error) {
	if in.images, err = f.objects(ctx, imagesDir); err != nil {
		return in, err
	}
	if in.keys, err = f.objects(ctx, backup.KeysDir); err != nil {
		return in, err
	}
	if in.files, err = f.objects(ctx, ""); err != nil {
		return in, err
	}
	in.described = map[string]description{}
	for name := range in.files {
		name = strings.TrimSuffix(name, descriptionSuffix)
		if _, done := in.described[name]; done || !isSnapshot(name) {
			continue
		}
		if in.described[name], err = descriptionIn(ctx, f, name); err != nil {
			return in, err
		}
	}
	return in, nil
}

// object returns a snapshot, or a blob whose name starts with imagesDir.
func (in inventory) object(name string) (c Copy, found bool) {
	if blob, isBlob := strings.CutPrefix(name, imagesDir+"/"); isBlob {
		c, found = in.images[blob]
	} else {
		c, found = in.files[name]
	}
	return c, found
}

// maxUpload is how long a description without a copy may belong to an upload that is still running.
const maxUpload = 7 * 24 * time.Hour

// unused returns the blobs that no snapshot in the folder needs, whichever cluster has saved it. It also
// returns the keys that this cluster had before, when their snapshots are gone: an old token opens them.
func (in inventory) unused(o origin, caHash string, now time.Time) (names []string) {
	needed := map[string]bool{backup.KeysName(caHash, o.epoch.ID): true}
	for name, d := range in.described {
		_, hasCopy := in.files[name]
		if !hasCopy && now.Sub(in.files[name+descriptionSuffix].Copied) > maxUpload {
			continue
		}
		if d.Cluster == "" {
			return nil // it may need any of them
		}
		needed[backup.KeysName(d.CAHash, d.Epoch.ID)] = true
		for blob := range d.Images {
			needed[blob] = true
		}
	}
	for blob := range in.images {
		if !needed[blob] && blobName.MatchString(blob) {
			names = append(names, path.Join(imagesDir, blob))
		}
	}
	for name := range in.keys {
		hash, _, _ := strings.Cut(name, "-")
		ranHere := slices.ContainsFunc(o.former, func(epoch string) bool { return name == backup.KeysName(hash, epoch) })
		if !needed[name] && ranHere && o.hasCA(hash) {
			names = append(names, path.Join(backup.KeysDir, name))
		}
	}
	return names
}

// blobName matches the names of blobs. The user may have other files in a folder with that name.
var blobName = regexp.MustCompile(`^[0-9a-f]{32}\.age$`)

// pruneUnused deletes what unused returns.
func pruneUnused(ctx context.Context, f folder, o origin, p config.Paths, now time.Time) error {
	caHash, err := pki.ClusterHash(p)
	if err != nil {
		return err
	}
	in, err := inventoryOf(ctx, f)
	if err != nil {
		return err
	}
	for _, name := range in.unused(o, caHash, now) {
		if err := f.remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
