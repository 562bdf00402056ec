package snapshotfile

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"strconv"
)

// digest computes the SHA-256 in the summary of a snapshot, as a format defines it.
type digest struct {
	format int
	hash   hash.Hash
}

func newDigest(format int) digest { return digest{format, sha256.New()} }

// add adds an entry. Since format 2, the size separates the entries.
func (d digest) add(name string, content []byte) {
	d.hash.Write([]byte(name))
	if d.format > 1 {
		fmt.Fprintf(d.hash, " %d\n", len(content))
	}
	d.hash.Write(content)
}

// finish adds the revision of the snapshot, and returns the hash in hexadecimal digits.
func (d digest) finish(revision int64) string {
	d.hash.Write(strconv.AppendInt(nil, revision, 10))
	return hex.EncodeToString(d.hash.Sum(nil))
}
