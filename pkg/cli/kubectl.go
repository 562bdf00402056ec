package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	componentcli "k8s.io/component-base/cli"
	"k8s.io/component-base/logs"
	"k8s.io/kubectl/pkg/cmd"
	"k8s.io/kubectl/pkg/cmd/plugin"
	cmdutil "k8s.io/kubectl/pkg/cmd/util"

	// Authentication plugins for clusters of cloud providers.
	_ "k8s.io/client-go/plugin/pkg/client/auth"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func kubectlCommand() *cli.Command {
	return &cli.Command{
		Name:            "kubectl",
		Usage:           "Run kubectl against this cluster",
		SkipFlagParsing: true,
		HideHelp:        true,
		Action: func(c *cli.Context) error {
			cfg := toolConfig(c)
			if err := errors.Join(skipProxy(cfg), defaultKubeconfig(cfg.Kubeconfig.Path)); err != nil {
				return err
			}
			kubectl(c.Args().Slice())
			return nil
		},
	}
}

// kubectl runs the upstream command, with plugins from PATH. On an error it exits with kubectl's
// own status, such as that of the command in kubectl exec.
func kubectl(args []string) {
	all := append([]string{"kubectl"}, args...)
	os.Args = all // read by kubectl's constructors
	// The error is ignored: kubectl reports an invalid level when it parses the flags.
	_, _ = logs.GlogSetter(cmd.GetLogVerbosity(all))
	streams := genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}
	command := cmd.NewDefaultKubectlCommandWithArgs(cmd.KubectlOptions{
		PluginHandler: cmd.NewDefaultPluginHandler(plugin.ValidPluginFilenamePrefixes),
		Arguments:     all,
		ConfigFlags: genericclioptions.NewConfigFlags(true).WithDeprecatedPasswordFlag().
			WithDiscoveryBurst(300).WithDiscoveryQPS(50).WithWarningPrinter(streams),
		IOStreams: streams,
	})
	command.SetArgs(args)
	cmdutil.CheckErr(componentcli.RunNoErrOutput(command))
}

// defaultKubeconfig sets KUBECONFIG to path if it is not set. Users who cannot read path keep their
// own kubeconfig.
func defaultKubeconfig(path string) error {
	if os.Getenv("KUBECONFIG") != "" {
		return nil
	}
	f, err := os.Open(path)
	switch {
	case err == nil:
		f.Close()
		return os.Setenv("KUBECONFIG", path)
	case errors.Is(err, fs.ErrPermission) && !hasOwnKubeconfig():
		return hint.Wrap(
			fmt.Errorf("read the administrator's kubeconfig: %w", err),
			"use sudo, or set KUBECONFIG to a copy that you own, or set kubeconfig.group to a group of yours and restart kelp",
		)
	}
	return nil // this machine is not a server, or the user has another kubeconfig
}

func hasOwnKubeconfig() bool {
	home, err := os.UserHomeDir()
	return err == nil && atomicfile.Exists(filepath.Join(home, ".kube", "config"))
}
