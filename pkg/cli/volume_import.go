package cli

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func importVolume(ctx context.Context, v volumeCall) error {
	claim, err := v.claim()
	if err != nil {
		return err
	}
	input := os.Stdin
	if path := v.cli.Args().Get(1); path != "-" {
		if input, err = os.Open(path); err != nil {
			return err
		}
		defer input.Close()
	}
	source, err := v.sourceIn(ctx, input)
	if ctx.Err() != nil {
		return planning.ErrImportInterrupted
	} else if err != nil {
		return fmt.Errorf("import %s: %w", claim, err)
	}
	r := planning.ImportRequest{Claim: claim, Node: v.cli.String("node"), Replace: v.cli.Bool("replace"), Send: source.Send}
	r.Questions = volumeQuestions(v.cli, v.config)
	if !v.config.Components.DisableAgent {
		r.Here = v.config.Node.Name
	}
	result := planning.For(v.cluster).Import(ctx, r, progressTo(v.cli.App.ErrWriter))
	if result.Err != nil {
		return fmt.Errorf("import %s: %w", claim, result.Err)
	}
	v.printf("Imported and verified %s on node %s (files: %d, data: %s).", claim, result.Node, source.Files, printable.Size(source.Bytes))
	v.note(planning.Result{Note: source.Note()})
	v.note(result)
	return nil
}

func (v volumeCall) sourceIn(ctx context.Context, input *os.File) (*volumenode.Source, error) {
	switch info, err := input.Stat(); {
	case err != nil:
		return nil, err
	case info.IsDir():
		return volumenode.DirectorySource(ctx, input.Name(), v.config.Paths().LocalStorage)
	case isForeground(input):
		return nil, errors.New("the input is a terminal: pipe a tar archive into the command, or name a directory")
	}
	return volumenode.ArchiveSource(ctx, input)
}
