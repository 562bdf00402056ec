package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
	"k8s.io/kubectl/pkg/cmd/util/editor"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// errorPrefix starts each line that kelp config edit inserts above an invalid file.
const errorPrefix = "#! "

// editConfig opens the file in an editor until it is valid, like kubectl edit. It gives up if the
// user does not change an invalid file.
func editConfig(c *cli.Context) error {
	answer, err := callReload(c.Context, http.MethodGet, reload.StatePath, reload.Request{})
	if err != nil {
		return err
	}
	file := answer.State.File
	before, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read configuration: %w", err)
	}
	tmp, err := os.CreateTemp(disk.TempDir(config.Default().Paths().RunTemp, os.TempDir()), "kelp-config-*.yaml") // 0600
	if err != nil {
		return fmt.Errorf("create temporary file: %w", err)
	}
	if err := tmp.Close(); err != nil {
		return fmt.Errorf("create temporary file: %w", err)
	}
	text, problem := before, ""
	for {
		opened := append(commented(problem), text...)
		edited, err := edit(tmp.Name(), opened)
		if err != nil {
			return err
		}
		if text = edited; problem != "" {
			text = uncommented(edited)
		}
		switch {
		case bytes.Equal(edited, opened) && problem != "":
			return hint.Wrap(errors.New(problem), "your changes are in "+tmp.Name())
		case bytes.Equal(text, before):
			_, err := fmt.Fprintln(c.App.Writer, "edit cancelled, no changes made")
			return errors.Join(err, os.Remove(tmp.Name()))
		}
		answer, err := callReload(c.Context, http.MethodPost, reload.ApplyPath, reload.Request{Text: &config.Text{Name: file, Data: text}})
		if err != nil {
			return err
		}
		if problem = answer.Problem; problem == "" {
			return errors.Join(printApplied(c.App.Writer, answer.State), os.Remove(tmp.Name()))
		}
	}
}

// edit writes a text to path, runs the user's editor on it, and returns the new text.
func edit(path string, text []byte) ([]byte, error) {
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return nil, fmt.Errorf("write temporary file: %w", err)
	}
	if err := editor.NewDefaultEditor([]string{"VISUAL", "EDITOR"}).Launch(path); err != nil {
		return nil, hint.Wrap(err, "your changes are in "+path)
	}
	edited, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read temporary file: %w", err)
	}
	return edited, nil
}

func commented(problem string) []byte {
	if problem == "" {
		return nil
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "%sThe configuration is invalid. Line numbers do not count these comments. Save without a change to cancel.\n", errorPrefix)
	for _, line := range strings.Split(strings.TrimSpace(problem), "\n") {
		fmt.Fprintf(&b, "%s%s\n", errorPrefix, line)
	}
	return b.Bytes()
}

func uncommented(text []byte) []byte {
	for bytes.HasPrefix(text, []byte(errorPrefix)) {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return text
}
