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
	"os"
	"runtime"
	"strings"
)

// sumsName is the name of a file with the checksums of all files in its directory.
const sumsName = "SHA256SUMS"

// findSum returns the checksum of a file from the output of sha256sum. A single checksum without a
// name also matches.
func findSum(text, name string) (string, bool) {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for _, line := range lines {
		fields := strings.Fields(line)
		if len(fields) == 0 || !isSum(fields[0]) {
			continue
		}
		switch {
		case len(fields) == 1 && len(lines) == 1:
			return strings.ToLower(fields[0]), true
		case len(fields) == 2 && strings.TrimPrefix(fields[1], "*") == name:
			return strings.ToLower(fields[0]), true
		}
	}
	return "", false
}

func sumOfFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("read program: %w", err)
	}
	defer f.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, f); err != nil {
		return "", fmt.Errorf("read program: %w", err)
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

func isSum(text string) bool {
	sum, err := hex.DecodeString(text)
	return err == nil && len(sum) == 32
}

// errNoChecksum is returned if a program has no trusted checksum.
var errNoChecksum = errors.New("no checksum")

// expectedChecksum returns the checksum that the program must have: that of the request, or of a
// file next to the program. Local files need none. Over plain HTTP the file is only trusted
// together with a signature, because an attacker could change both.
func expectedChecksum(ctx context.Context, client *http.Client, s source, r Request) (string, error) {
	if r.SHA256 != "" {
		if !isSum(r.SHA256) {
			return "", fmt.Errorf("%q is not a SHA-256 checksum: want 64 hexadecimal digits", r.SHA256)
		}
		return strings.ToLower(r.SHA256), nil
	}
	if s.url != nil && s.url.Scheme != "https" && !r.needsSignature() {
		return "", fmt.Errorf("%w for %s: checksums from plain HTTP are not trusted; use HTTPS, --sha256 or --public-key", errNoChecksum, s)
	}
	own, all := s.withSuffix(".sha256"), s.sibling(sumsName)
	for _, c := range []source{own, all} {
		text, err := c.text(ctx, client)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return "", err
		}
		sum, found := findSum(string(text), s.name())
		switch {
		case found:
			return sum, nil
		case c == own:
			return "", fmt.Errorf("%s has no SHA-256 checksum for %s", c, s.name())
		}
	}
	if s.url == nil {
		return "", nil
	}
	return "", fmt.Errorf("%w for %s: neither %s nor %s exists; use --sha256", errNoChecksum, s, own, all)
}

// Checksums returns the checksums of the programs in a directory by architecture, so that other
// machines install exactly these. Fetched is the checksum of the program for this architecture from
// Stage.
func (u *Upgrade) Checksums(ctx context.Context, r Request, fetched string) (map[string]string, error) {
	sums := map[string]string{runtime.GOARCH: fetched}
	mayBeUnsigned := !r.needsSignature()
	r.SHA256 = ""
	for arch := range machines {
		if arch == runtime.GOARCH {
			continue
		}
		s, err := parseSource(r.Source, arch)
		if err != nil {
			return nil, err
		}
		sum, err := expectedChecksum(ctx, u.Client, s, r)
		if errors.Is(err, errNoChecksum) {
			continue
		}
		if err == nil {
			err = u.checkSignature(ctx, s, r, sum)
		}
		if mayBeUnsigned && errors.Is(err, errNotSigned) {
			continue // the checksum of the request vouches for only one architecture
		}
		if err != nil {
			return nil, err
		}
		sums[arch] = sum
	}
	return sums, nil
}
