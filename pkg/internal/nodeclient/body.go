package nodeclient

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// maxAnswer is the limit for a response that is read into memory, in bytes.
const maxAnswer = 64 << 20

var errTooLong = fmt.Errorf("larger than %d MiB", maxAnswer>>20)

// body is the body of a response.
type body struct {
	io.ReadCloser
	host string
}

// Read implements io.Reader. Its errors name the server.
func (b body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("read response of %s: %w", b.host, err)
	}
	return n, err
}

// text reads the whole body and closes it.
func (b body) text() (string, error) {
	defer b.Close()
	text, err := io.ReadAll(io.LimitReader(b, maxAnswer+1))
	if err != nil {
		return "", err
	}
	if len(text) > maxAnswer {
		return "", fmt.Errorf("read response of %s: %w", b.host, errTooLong)
	}
	return strings.TrimSpace(string(text)), nil
}
