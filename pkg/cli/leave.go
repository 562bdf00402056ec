package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/manifests"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/initsystem"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/server"
)

// exitTimeout is how long a server may take to notice that it was removed.
const exitTimeout = 15 * time.Second

func leave(c *cli.Context, cfg config.Config) error {
	keepNode := c.Bool(keepNodeFlag)
	if keepNode && cfg.Components.DisableAgent {
		return errors.New("this server has no Node to keep: omit --" + keepNodeFlag)
	}
	if os.Geteuid() != 0 {
		return errNotRoot
	}
	if err := machines.Leave(c.Context, cfg, keepNode); err != nil {
		return err
	}
	paths := cfg.Paths()
	const asAgent = "run install.sh agent, or kelp agent, with an agent token"
	if keepNode {
		fmt.Fprintf(c.App.Writer, "%s has left the cluster's servers, and keeps its Node and pods. Now %s.\n", cfg.Node.Name, asAgent)
		paths.LocalStorage = "" // pods still use the volumes
	} else {
		fmt.Fprintf(c.App.Writer, "%s has left the cluster. To use the machine as an agent, %s.\n", cfg.Node.Name, asAgent)
		fmt.Fprintf(c.App.Writer, "To use it in another cluster, run kelp-killall.sh and move %s away: they have its snapshots, keys and manifests.\n", paths.Membership())
	}
	fmt.Fprintf(c.App.Writer, "As an agent, it saves a snapshot %s-… in %s, and then deletes its datastore.\n", store.BeforeAgent, cfg.SnapshotDir())
	fmt.Fprint(c.App.Writer, staysBehind(paths))
	// After the timeout the service is stopped while kelp runs.
	_ = poll.Until(c.Context, exitTimeout, func(ctx context.Context) error {
		if _, err := localapi.Ask(ctx, paths.StatusSocket); err == nil {
			return errors.New("kelp is running")
		}
		return nil
	})
	return errors.Join(server.MarkRemoved(cfg), stopService(c.Context))
}

// staysBehind lists the user's data that no other machine has.
func staysBehind(paths config.Paths) string {
	var text strings.Builder
	type content struct {
		heading, dir string
		include      func(fs.DirEntry) bool
	}
	var kinds []content
	if paths.LocalStorage != "" {
		for _, dir := range nodepaths.AllStorage(paths.LocalStorage) {
			kinds = append(kinds, content{"These volumes stay on this machine, and pods can use them only if it comes back:", dir, fs.DirEntry.IsDir})
		}
	}
	kinds = append(kinds, content{"No server applies these manifests any more; copy them to another one first:", paths.Manifests, func(e fs.DirEntry) bool {
		_, err := fs.Stat(manifests.FS, e.Name())
		return err != nil // not a packaged one
	}})
	for _, kind := range kinds {
		entries, _ := os.ReadDir(kind.dir) // it may not exist
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
			return strings.HasPrefix(e.Name(), ".") || e.Name() == "lost+found" || !kind.include(e)
		})
		if len(entries) > 0 {
			fmt.Fprintln(&text, kind.heading)
		}
		for _, e := range entries {
			fmt.Fprintf(&text, "  %q\n", filepath.Join(kind.dir, e.Name()))
		}
	}
	return text.String()
}

// stopService stops the service of a server, if there is one. The init system would restart it for ever.
func stopService(ctx context.Context) error {
	if err := initsystem.Stop(ctx, "kelp"); err != nil {
		return fmt.Errorf("the server has left, but its service was not stopped: %w", err)
	}
	return nil
}
