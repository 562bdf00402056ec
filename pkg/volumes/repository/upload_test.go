package repository

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

func TestBucketWithObjectLockAcceptsUploads(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if sum := md5.Sum(body); r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]) {
			http.Error(w, "<Error><Code>InvalidRequest</Code><Message>Content-MD5 is required</Message></Error>", http.StatusBadRequest)
		}
	}))
	t.Cleanup(server.Close)
	client, err := minio.New(server.Listener.Addr().String(), &minio.Options{Region: "us-east-1"})
	must(t, err)
	files := objects{client: client, bucket: "backups", spool: t.TempDir()}
	for _, size := range []int{1, maxInMemory + 1} {
		must(t, files.Put(t.Context(), "pack", bytes.NewBufferString(strings.Repeat("x", size)), int64(size)))
	}
	expectFiles(t, files.spool+"/*", 0)
}
