package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

func rotateCACommand() *cli.Command {
	return &cli.Command{
		Name: "rotate-ca", Usage: "Replace the cluster's CAs, service-account key and sealing key on all servers",
		Description: `Run this on a server, as root. The old CAs sign the new ones and stay trusted until you run the
command again with --distrust-old: existing kubeconfigs and tokens keep working, and stopped
machines get the new CAs when they start. If keys were stolen, run both.

Examples:
  # Generate new CAs
  kelp certificate rotate-ca

  # Use the CAs in /root/pki and generate the others
  kelp certificate rotate-ca --from /root/pki

  # End the trust in the old CAs, an hour later
  kelp certificate rotate-ca --distrust-old`,
		Flags: withConfigFlags(
			&cli.StringFlag{Name: "from", Usage: "Use the CAs whose NAME.crt and NAME.key are in `DIR`, and generate the others. Names: " + strings.Join(pki.CANames, ", ")},
			&cli.BoolFlag{Name: "distrust-old", Usage: "End the trust in all keys but the newest, and restart the servers one after another", DisableDefaultText: true},
			&cli.BoolFlag{Name: "force", Usage: "With --distrust-old, do not wait for machines and pods that use old keys: they lose access", DisableDefaultText: true},
			&cli.BoolFlag{Name: "status", Usage: "Show which servers have the newest CAs, and change nothing", DisableDefaultText: true},
			noWaitFlag()),
		Action: loading(loadAsRoot, rotateCAs),
	}
}

// noWaitFlag returns the flag of commands that start a change which the servers complete.
func noWaitFlag() cli.Flag {
	return &cli.BoolFlag{Name: "no-wait", Usage: "Return at once; the servers continue", DisableDefaultText: true}
}

// rotationStatus returns which servers have the newest CAs.
type rotationStatus func(context.Context) (rotation.Status, error)

func rotateCAs(c *cli.Context, cfg config.Config) error {
	client, err := apiClient(cfg)
	if err != nil {
		return err
	}
	documents := state.Open(cfg)
	defer documents.Close()
	status := func(ctx context.Context) (rotation.Status, error) {
		servers, err := machines.RunningServers(ctx, documents, client)
		if err != nil {
			return rotation.Status{}, err
		}
		return rotation.StatusOf(ctx, documents, servers)
	}
	if c.Bool("status") {
		s, err := status(c.Context)
		if err != nil {
			return err
		}
		return printRotation(c.App.Writer, s)
	}
	if c.Bool("distrust-old") {
		return distrustOld(c, cfg, documents, client, status)
	}
	var given map[string]pki.Pair
	if dir := c.String("from"); dir != "" {
		if given, err = readPairs(dir); err != nil {
			return err
		}
	}
	generation, err := rotation.Rotate(c.Context, cfg.Paths(), documents, given, time.Now())
	if err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "created generation %d of the CAs\n", generation)
	if c.Bool("no-wait") {
		return nil
	}
	return followRotation(c.Context, c.App.Writer, status)
}

// readPairs reads the user's CAs. It returns an error if dir contains none, or one without its key.
func readPairs(dir string) (map[string]pki.Pair, error) {
	pairs := map[string]pki.Pair{}
	var problems []error
	for _, name := range pki.CANames {
		files := pki.Files{Cert: filepath.Join(dir, name+".crt"), Key: filepath.Join(dir, name+".key")}
		if _, err := os.Stat(files.Cert); errors.Is(err, fs.ErrNotExist) {
			if _, err := os.Stat(files.Key); errors.Is(err, fs.ErrNotExist) {
				continue
			}
		}
		p, err := pki.ReadPair(files)
		if err != nil {
			problems = append(problems, fmt.Errorf("read CA %s: %w", name, err))
		}
		pairs[name] = p
	}
	if len(pairs) == 0 && len(problems) == 0 {
		problems = append(problems, fmt.Errorf("no CA in %s: want files such as %s.crt and %s.key", dir, pki.ServerCA, pki.ServerCA))
	}
	return pairs, errors.Join(problems...)
}

// followRotation reports progress until all running servers have the newest CAs.
func followRotation(ctx context.Context, w io.Writer, status rotationStatus) error {
	var s rotation.Status
	if err := follow(ctx, w, "kelp certificate rotate-ca --status", func() (progress string, done bool, err error) {
		if s, err = status(ctx); len(s.Servers.Behind()) == 0 {
			return "", true, err
		}
		return "waiting for " + strings.Join(s.Servers.Behind(), ", "), false, err
	}); err != nil {
		return err
	}
	return printRotation(w, s)
}

func printRotation(w io.Writer, s rotation.Status) error {
	t := newTable(w)
	fmt.Fprintf(t, "SERVER\tHAS GENERATION %d\n", s.Generation)
	for _, name := range slices.Sorted(maps.Keys(s.Servers)) {
		has := "no"
		if s.Servers[name] {
			has = "yes"
		}
		fmt.Fprintf(t, "%s\t%s\n", name, has)
	}
	return t.Flush()
}
