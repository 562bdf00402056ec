package cli

import (
	"cmp"
	"errors"
	"io/fs"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cli/crictl"
	"github.com/kelp-project/kelp/pkg/node/hostruntime"
)

// crictlFile is crictl's configuration file. crictl prints a warning if it does not exist.
const crictlFile = "/etc/crictl.yaml"

func crictlCommand() *cli.Command {
	return &cli.Command{
		Name:            "crictl",
		Usage:           "Run crictl to inspect pods and containers on this node, even if the API server is down",
		SkipFlagParsing: true,
		HideHelp:        true,
		Action: func(c *cli.Context) error {
			cfg := toolConfig(c)
			socket := hostruntime.SocketInUse(cfg.Paths())
			defaults := map[string]string{
				"CONTAINER_RUNTIME_ENDPOINT": "unix://" + socket,
				"IMAGE_SERVICE_ENDPOINT":     "unix://" + cmp.Or(cfg.Containerd.ImageSocket(), socket),
			}
			if _, err := os.Stat(crictlFile); errors.Is(err, fs.ErrNotExist) {
				defaults["CRI_CONFIG_FILE"] = os.DevNull
			}
			if err := setDefaults(defaults); err != nil {
				return err
			}
			if err := checkRuntimeAccess(os.Getenv("CONTAINER_RUNTIME_ENDPOINT"), c.Args().Slice()); err != nil {
				return err
			}
			os.Args = append([]string{"crictl"}, c.Args().Slice()...)
			crictl.Main()
			return nil
		},
	}
}
