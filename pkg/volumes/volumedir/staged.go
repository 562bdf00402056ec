package volumedir

import (
	"fmt"
	"os"
	"path/filepath"
)

// Staged returns the directory that was created after Begin, until Complete. It changes nothing.
func (g Staging) Staged() (string, error) {
	entries, err := os.ReadDir(g.path("new"))
	if err != nil {
		return "", fmt.Errorf("read staging directory: %w", err)
	}
	if len(entries) != 1 || !entries[0].IsDir() {
		return "", fmt.Errorf("%s does not contain exactly one directory", g.path("new"))
	}
	return filepath.Join(g.path("new"), entries[0].Name()), nil
}
