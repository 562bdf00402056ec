package licenses

import (
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
)

//go:embed embedded
var embedded embed.FS

// Write prints the notices. It returns an error if make has not built the binary.
func Write(w io.Writer) error {
	file, err := embedded.Open("embedded/licenses.txt.gz")
	if err != nil {
		return errors.New("this binary has no license notices: build it with make build")
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return fmt.Errorf("read license notices: %w", err)
	}
	if _, err := io.Copy(w, text); err != nil {
		return fmt.Errorf("print license notices: %w", err)
	}
	return nil
}
