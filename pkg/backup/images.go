package backup

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"io"
	"slices"

	"filippo.io/age"
	"github.com/opencontainers/go-digest"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// ImagesOf returns the imported images that a snapshot names.
func ImagesOf(s *snapshotfile.Snapshot) (imagestore.Catalog, error) {
	for kv, err := range s.Keys() {
		if err != nil {
			return imagestore.Catalog{}, err
		}
		if string(kv.Key) == ImagesKey {
			return DecodeDocument[imagestore.Catalog](kv)
		}
	}
	return imagestore.Catalog{}, nil
}

const (
	imagesPurpose = "image backups"
	// blobWorkFactor is the cost of scrypt. The passphrase is a random key, so it can be the lowest.
	blobWorkFactor = 1
	// The age format adds a tag to each chunk.
	ageChunk, ageTag = 64 << 10, 16
)

// BlobKey names and encrypts the blobs of imported images in a backup.
type BlobKey struct{ sealing []byte }

// BlobKeys returns the keys of a server, the oldest first. That one is for new backups: every snapshot
// that the server can read contains it.
func BlobKeys(p config.Paths) (keys []BlobKey, err error) {
	text, err := ownKeys(p)
	for _, key := range slices.Backward(bytes.Fields(text)) {
		keys = append(keys, BlobKey{key})
	}
	if len(keys) == 0 {
		return nil, cmp.Or(err, errors.New("this machine does not have the cluster's keys"))
	}
	return keys, nil
}

func (k BlobKey) derive(message string) string {
	code, _ := pki.MAC(k.sealing, imagesPurpose, message) // fails only without a key
	return hex.EncodeToString(code)
}

// Name returns the name of a blob. A digest would show which public images the cluster uses.
func (k BlobKey) Name(d digest.Digest) string { return k.derive(d.String())[:32] + ".age" }

// Encrypt returns a blob of a size as an age file, and the size of that.
func (k BlobKey) Encrypt(blob io.Reader, size int64) (io.Reader, int64, error) {
	recipient, err := age.NewScryptRecipient(k.derive("passphrase"))
	if err != nil {
		return nil, 0, err
	}
	recipient.SetWorkFactor(blobWorkFactor)
	var header bytes.Buffer
	if _, err := age.Encrypt(&header, recipient); err != nil {
		return nil, 0, err
	}
	chunks := max(1, (size+ageChunk-1)/ageChunk)
	encrypted, err := age.EncryptReader(blob, recipient)
	return encrypted, int64(header.Len()) + size + chunks*ageTag, err
}

// Decrypt returns the content of a file of Encrypt.
func (k BlobKey) Decrypt(file io.Reader) (io.Reader, error) {
	identity, err := age.NewScryptIdentity(k.derive("passphrase"))
	if err != nil {
		return nil, err
	}
	identity.SetMaxWorkFactor(blobWorkFactor) // the file names its own
	return age.Decrypt(file, identity)
}
