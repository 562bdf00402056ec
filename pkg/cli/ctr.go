package cli

import (
	"fmt"
	"os"

	"github.com/containerd/containerd/v2/cmd/ctr/app"
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/hostruntime"
)

func ctrCommand() *cli.Command {
	return &cli.Command{
		Name:            "ctr",
		Usage:           "Run ctr, the containerd client, in the Kubernetes namespace",
		SkipFlagParsing: true,
		HideHelp:        true,
		Action: func(c *cli.Context) error {
			err := setDefaults(map[string]string{
				"CONTAINERD_ADDRESS":   hostruntime.SocketInUse(toolConfig(c).Paths()),
				"CONTAINERD_NAMESPACE": "k8s.io",
			})
			if err != nil {
				return err
			}
			if err := checkRuntimeAccess(os.Getenv("CONTAINERD_ADDRESS"), c.Args().Slice()); err != nil {
				return err
			}
			// The shell completion of ctr reads os.Args.
			os.Args = append([]string{"ctr"}, c.Args().Slice()...)
			return app.New().Run(c.Context, os.Args)
		},
	}
}

// toolConfig returns the configuration for a tool, which needs only its paths. It ignores errors,
// so that the tools work when the configuration is invalid.
func toolConfig(c *cli.Context) config.Config {
	cfg, _, _ := config.Load(config.LoadOptions{File: configFile(c), Env: os.Environ()})
	return cfg
}

// setDefaults sets the variables that are not in the environment.
func setDefaults(variables map[string]string) error {
	for name, value := range variables {
		if os.Getenv(name) != "" {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("set %s: %w", name, err)
		}
	}
	return nil
}
