package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// reportTwins says where else a snapshot was saved, and returns an error if a running server has failed to save it.
// A server that is down, or not upgraded yet, is no fault of the command.
func reportTwins(c *cli.Context, saved save.Twinned) error {
	var failed []error
	for _, e := range saved.Twins {
		fmt.Fprintf(c.App.ErrWriter, "Also saved on %s as %s\n", e.Node, e.Name)
		for _, missing := range e.Missing {
			if !slices.Contains(saved.Missing, missing) {
				fmt.Fprintf(c.App.ErrWriter, "warning: the copy on %s lacks %s\n", e.Node, missing)
			}
		}
		if checkVolumesSaved(saved.Entry) == nil {
			failed = append(failed, checkVolumesSaved(e))
		}
	}
	switch {
	case saved.Failed == nil:
	case errors.Is(saved.Failed, peer.ErrUnreachable), errors.Is(saved.Failed, peer.ErrUnsupported):
		fmt.Fprintf(c.App.ErrWriter, "warning: the snapshot has no second copy: %v\n", saved.Failed)
	default:
		failed = append(failed, fmt.Errorf("snapshot %s was saved, but has no second copy: %w", saved.Name, saved.Failed))
	}
	return errors.Join(failed...)
}

// deleteTwins follows the deletion of a snapshot on this server. The copies of a damaged one stay, because they take
// its place.
func deleteTwins(c *cli.Context, cfg config.Config, deleted store.Entry) {
	if len(deleted.Twins) == 0 || deleted.Problem != "" || deleted.Node != cfg.Node.Name {
		return
	}
	if err := save.DeleteTwins(c.Context, save.SourceOf(cfg), deleted); err != nil {
		fmt.Fprintf(c.App.ErrWriter, "warning: %v; to delete it, run kelp snapshot delete there\n", err)
		return
	}
	fmt.Fprintf(c.App.ErrWriter, "Also deleted on %s\n", strings.Join(deleted.Twins, " and "))
}
