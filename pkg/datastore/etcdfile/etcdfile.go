package etcdfile

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/containerd/containerd/v2/pkg/archive/compression"
)

// A database of bbolt has this number after the header of its first page.
const boltMagic, boltMagicOffset = 0xED0CDAED, 16

// Is reports whether a file starts like a database of etcd, also if it is compressed.
func Is(file string) bool {
	head := make([]byte, boltMagicOffset+4)
	err := read(file, func(r io.Reader) error {
		_, err := io.ReadFull(r, head)
		return err
	})
	return err == nil && binary.LittleEndian.Uint32(head[boltMagicOffset:]) == boltMagic
}

// Unpack writes the uncompressed content of a file to a new one, and verifies its checksum.
func Unpack(file, to string) error {
	out, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = read(file, func(r io.Reader) error {
		size, err := io.Copy(out, r)
		if err != nil {
			return fmt.Errorf("unpack the file: %w", err)
		}
		return verify(io.NewSectionReader(out, 0, size))
	})
	return errors.Join(err, out.Close())
}

func verify(content *io.SectionReader) error {
	sum := sha256.New()
	if _, err := io.CopyN(sum, content, content.Size()-sha256.Size); err != nil {
		return err
	}
	want, err := io.ReadAll(content)
	if err == nil && !bytes.Equal(sum.Sum(nil), want) {
		return errors.New("wrong checksum: the file is truncated or corrupt, or etcdctl snapshot save did not write it")
	}
	return err
}

// read passes the uncompressed content of a file to use.
func read(file string, use func(io.Reader) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	r := bufio.NewReader(f)
	if head, _ := r.Peek(3); string(head) == "BZh" { // containerd knows only gzip and zstd
		return use(bzip2.NewReader(r))
	}
	plain, err := compression.DecompressStream(r)
	if err != nil {
		return err
	}
	defer plain.Close()
	return use(plain)
}
