package machine

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/containerd/v2/pkg/archive/compression"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// maxProgram is the maximum size of a program, several times that of kelp.
	maxProgram = 1 << 30
	// maxText is the maximum size of checksum files and signatures.
	maxText = 1 << 20
	// downloadTimeout is the limit for a download: 200 MB at 2 Mbit/s.
	downloadTimeout = 15 * time.Minute
)

// open opens the source. The size is -1 if it is unknown.
func (s source) open(ctx context.Context, client *http.Client) (io.ReadCloser, int64, error) {
	if s.url == nil {
		f, err := os.Open(s.file)
		if err != nil {
			return nil, 0, fmt.Errorf("open program: %w", err)
		}
		info, err := f.Stat()
		if err == nil && !info.Mode().IsRegular() {
			err = fmt.Errorf("%s is not a regular file", s.file)
		}
		if err != nil {
			return nil, 0, errors.Join(err, f.Close())
		}
		return f, info.Size(), nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url.String(), nil)
	if err != nil {
		return nil, 0, fmt.Errorf("download %s: %w", s, err)
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, 0, fmt.Errorf("download %s: %w", s, err)
	}
	switch res.StatusCode {
	case http.StatusOK:
		return res.Body, res.ContentLength, nil
	case http.StatusNotFound:
		err = fs.ErrNotExist
	default:
		err = errors.New(res.Status)
	}
	return nil, 0, errors.Join(fmt.Errorf("download %s: %w", s, err), res.Body.Close())
}

// rejectPlainRedirect rejects redirects from HTTPS to plain HTTP.
func rejectPlainRedirect(to *http.Request, via []*http.Request) error {
	const limit = 10 // like net/http
	switch {
	case len(via) >= limit:
		return errors.New("too many redirects")
	case to.URL.Scheme != "https" && via[len(via)-1].URL.Scheme == "https":
		return fmt.Errorf("redirected from HTTPS to plain HTTP: %s", to.URL.Redacted())
	}
	return nil
}

// text reads a small file.
func (s source) text(ctx context.Context, client *http.Client) ([]byte, error) {
	body, _, err := s.open(ctx, client)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, maxText))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", s, err)
	}
	return text, nil
}

// Download returns a small file of a release. For the status 404, the error wraps fs.ErrNotExist.
func Download(ctx context.Context, address string) ([]byte, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, fmt.Errorf("parse URL: %w", err)
	}
	return source{url: u}.text(ctx, &http.Client{CheckRedirect: rejectPlainRedirect})
}

// counter counts the bytes that are read.
type counter struct {
	io.Reader
	n int64
}

// Read reads and counts.
func (c *counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.n += int64(n)
	return n, err
}

// copyTo unpacks the program to a new file, if it is compressed, and syncs it to the disk. It returns
// the SHA-256 checksum of the unpacked program.
func copyTo(path string, body io.Reader, size int64) (sum string, err error) {
	packed := &counter{Reader: body}
	program, err := compression.DecompressStream(packed)
	if err != nil {
		return "", fmt.Errorf("read program: %w", err)
	}
	defer program.Close()
	if err := atomicfile.Remove(path); err != nil { // a new file, because the old one may be running
		return "", fmt.Errorf("write program: %w", err)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o700)
	if err != nil {
		return "", fmt.Errorf("write program: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	hash := sha256.New()
	n, err := io.Copy(io.MultiWriter(f, hash), io.LimitReader(program, maxProgram+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("write program to %s: %w", path, err)
	case n > maxProgram:
		return "", fmt.Errorf("the file is not kelp: it is larger than %s", printable.Size(maxProgram))
	case size >= 0 && packed.n != size:
		return "", fmt.Errorf("the download is incomplete: %d of %d bytes", packed.n, size)
	}
	if err := errors.Join(f.Chmod(0o755), f.Sync(), atomicfile.SyncDir(filepath.Dir(path))); err != nil {
		return "", fmt.Errorf("write program to %s: %w", path, err)
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}
