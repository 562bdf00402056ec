package snapshotfile

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"
)

// seed returns a valid snapshot with one key.
func seed(f *testing.F, format int) []byte {
	var file, page bytes.Buffer
	w := &writer{tar: tar.NewWriter(&file), sum: newDigest(format)}
	_, err := protodelim.MarshalTo(&page, &mvccpb.KeyValue{Key: []byte("k"), Value: []byte("v"), ModRevision: 2})
	err = errors.Join(err, w.writeEntry(metadataEntry, fmt.Appendf(nil, `{"format":%d}`, format)), w.writeEntry(sealedEntry, []byte("keys")), w.writePage(&page))
	summary := fmt.Appendf(nil, `{"revision":2,"keys":1,"bytes":2,"sha256":%q}`, w.sum.finish(2))
	if err := errors.Join(err, w.writeEntry(summaryEntry, summary), w.tar.Close()); err != nil {
		f.Fatal(err)
	}
	return file.Bytes()
}

// Each file is rejected as invalid, or has the keys that its summary counts.
func FuzzOpen(f *testing.F) {
	f.Add(seed(f, 1))
	f.Add(seed(f, Format))
	f.Add(zstdMagic)
	file := filepath.Join(f.TempDir(), "snapshot")
	f.Fuzz(func(t *testing.T, content []byte) {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Open(file)
		if err != nil {
			if !errors.As(err, new(*InvalidError)) {
				t.Fatalf("the error is not about the file: %v", err)
			}
			return
		}
		count := 0
		for _, err := range s.Keys() {
			if count++; err != nil {
				t.Fatal(err)
			}
		}
		if count != s.Summary.Keys || s.Format < 1 || s.Format > Format {
			t.Fatalf("read %d of %d keys in format %d", count, s.Summary.Keys, s.Format)
		}
	})
}
