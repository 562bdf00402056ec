package snapshotfile

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"
)

const testPassphrase = "a random key"

// seed returns a valid archive with one key. For an encrypted format it is the second one, with a file.
func seed(t testing.TB, format int) []byte {
	var file, page bytes.Buffer
	w := &writer{sum: newDigest(format)}
	_, err := protodelim.MarshalTo(&page, &mvccpb.KeyValue{Key: []byte("k"), Value: []byte("v"), ModRevision: 2})
	err = errors.Join(err, w.writeHead(&file, header{Format: format}, []byte("keys")))
	if format >= encryptedSince {
		file.Reset()
		w.tar = tar.NewWriter(&file)
		err = errors.Join(err, w.writeJSON(metadataEntry, header{Format: format}), w.writeFiles(func(add func(File) error) ([]string, error) {
			return []string{"something"}, add(File{"one/a", []byte("content")})
		}))
	}
	err = errors.Join(err, w.writePage(&page))
	summary := fmt.Appendf(nil, `{"revision":2,"keys":1,"bytes":2,"sha256":%q}`, w.sum.finish(2))
	if err := errors.Join(err, w.writeEntry(summaryEntry, summary), w.tar.Close()); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// encrypted returns a snapshot with a valid header and any second archive.
func encrypted(t testing.TB, archive []byte) []byte {
	var file bytes.Buffer
	w := &writer{sum: newDigest(Format)}
	if err := errors.Join(w.writeHead(&file, header{Format: Format}, []byte("keys")), w.tar.Close(), encrypt(&file, testPassphrase, func(to io.Writer) error {
		_, err := to.Write(archive)
		return err
	})); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func openBytes(t testing.TB, file string, content []byte) (*Snapshot, error) {
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return Open(file, Passphrases("an older key", testPassphrase))
}

// Each file is rejected as invalid, or has the keys that its summary counts and only files with safe
// names. No changed ciphertext decrypts, so the test also encrypts inputs itself.
func FuzzOpen(f *testing.F) {
	f.Add(seed(f, 1), false)
	f.Add(seed(f, 2), false)
	f.Add(seed(f, Format), true)
	f.Add(encrypted(f, seed(f, Format)), false)
	f.Add(zstdMagic, false)
	file := filepath.Join(f.TempDir(), "snapshot")
	f.Fuzz(func(t *testing.T, content []byte, inside bool) {
		if inside {
			content = encrypted(t, content)
		}
		s, err := openBytes(t, file, content)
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
		if err := s.EachFile(func(f File) error {
			if !filepath.IsLocal(f.Name) {
				t.Errorf("it has the file %q", f.Name)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	})
}
