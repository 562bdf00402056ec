package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/packaging"
	"github.com/kelp-project/kelp/pkg/version"
)

// packagingCommand is for install.sh and distributors.
func packagingCommand() *cli.Command {
	return &cli.Command{
		Name: "packaging", Hidden: true, Usage: "Write service files and uninstall scripts to a directory", ArgsUsage: "DIRECTORY",
		Description: `The directory must exist. A file named version contains kelp's version.

Examples:
  # Write the files to the current directory
  kelp packaging .`,
		Action: takesOne("directory", "kelp packaging .", func(c *cli.Context) error {
			return unpack(packaging.FS, c.Args().First())
		}),
	}
}

// unpack writes files to a directory. Scripts are made executable.
func unpack(files fs.FS, dir string) error {
	names, err := fs.Glob(files, "*")
	if err != nil {
		return fmt.Errorf("list packaged files: %w", err)
	}
	texts := map[string]string{"version": version.Version + "\n"}
	for _, name := range names {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return fmt.Errorf("read packaged file: %w", err)
		}
		texts[name] = string(text)
	}
	for name, text := range texts {
		mode := fs.FileMode(0o644)
		if strings.HasPrefix(text, "#!") {
			mode = 0o755
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), mode); err != nil {
			return fmt.Errorf("write packaged file: %w", err)
		}
	}
	return nil
}
