package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/go-logr/logr"
	"github.com/urfave/cli/v2"
	"google.golang.org/grpc/grpclog"
	"k8s.io/klog/v2"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/version"
)

// tools are the programs that kelp runs as when a link to it has their name.
var tools = []string{"kubectl", "ctr", "crictl"}

const description = `Settings are flags of "kelp server", KELP_ variables or keys in /etc/kelp/config.yaml.

Examples:
  # Start a cluster on this machine, as root
  kelp server

  # Show cluster and component status
  kelp status

  # Add this machine to a cluster as a worker
  kelp agent --server https://10.0.0.1:6443 --token-file /root/token

  # List all pods
  kelp kubectl get pods -A`

// App returns the command line. Each call returns a new one, because urfave/cli stores parsed
// values in it.
func App() *cli.App {
	return appOf(slices.Concat(
		group("Cluster Commands", serverCommand(), agentCommand(), tokenCommand(), nodeCommand(), certificateCommand(), secretsEncryptCommand(), etcdCommand(), upgradeCommand()),
		group("Application Commands", ingressCommand(), imageCommand(), addonCommand()),
		group("Backup and Recovery Commands", snapshotCommand(), volumeCommand(), migrateCommand()),
		group("Configuration and Diagnostic Commands", statusCommand(), doctorCommand(), historyCommand(), dashboardCommand(), podLogsCommand(), logsCommand(), alertCommand(), checkCommand(), configCommand(), argsCommand()),
		toolCommands(),
		group("Other Commands", completionCommand(), completeCommand(), helmCommand(), licensesCommand(), manifestCommand(), packagingCommand(), versionCommand()),
		[]*cli.Command{helpCommand()},
	))
}

// appFor returns as much of App as a command line needs.
func appFor(args []string) *cli.App {
	if len(args) > 1 && slices.Contains(tools, args[1]) {
		return appOf(toolCommands())
	}
	return App()
}

func toolCommands() []*cli.Command {
	return group("Embedded Tools", kubectlCommand(), kubeconfigCommand(), ctrCommand(), crictlCommand())
}

func appOf(commands []*cli.Command) *cli.App {
	app := &cli.App{
		Name:                  "kelp",
		Usage:                 "Kubernetes for your own machines, with HTTPS, backups and failover",
		Description:           description,
		HideVersion:           true, // versionFlag prints several lines
		Flags:                 []cli.Flag{&cli.BoolFlag{Name: "version", Aliases: []string{"v"}, Usage: "Print the versions of kelp, Kubernetes and Go", DisableDefaultText: true}, cli.HelpFlag},
		Commands:              commands,
		Action:                root,
		CustomAppHelpTemplate: appHelp,

		// Component arguments contain commas. Package config splits the other lists.
		DisableSliceFlagSeparator: true,
		// main prints errors. Without this handler, urfave/cli exits.
		ExitErrHandler: func(*cli.Context, error) {},
		OnUsageError:   usageError,
	}
	allowKubeconfig(app.Commands, "")
	guardDisks(app.Commands, "")
	prepare(app.Commands)
	return app
}

func group(category string, commands ...*cli.Command) []*cli.Command {
	for _, c := range commands {
		c.Category = category
	}
	return commands
}

// prepare sets the help template and the error handling of all commands.
func prepare(commands []*cli.Command) {
	for _, c := range commands {
		c.CustomHelpTemplate = commandHelp
		c.HideHelpCommand = true // replaced; without subcommands "help" can be an argument
		if len(c.VisibleCommands()) > 0 {
			c.Subcommands = append(c.Subcommands, helpCommand())
		}
		if c.OnUsageError == nil {
			c.OnUsageError = usageError
		}
		if c.Action == nil {
			c.Action = cli.ShowSubcommandHelp
		}
		if c.ArgsUsage == "" && !c.SkipFlagParsing {
			c.Action = withoutArguments(c.Action)
		}
		if !c.SkipFlagParsing { // kubectl has other remedies
			c.Action = advisingSudo(c.Action)
		}
		prepare(c.Subcommands)
	}
}

// withoutArguments returns the action of a command that takes no arguments. If there is one, it is
// usually a mistyped subcommand.
func withoutArguments(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		first := c.Args().First()
		switch {
		case first == "" || isService(): // services must start
			return action(c)
		case len(c.Command.VisibleCommands()) > 0:
			return unknownCommand(first, c.Command.Subcommands, commandLine(c))
		}
		return hint.Wrap(fmt.Errorf("%s takes no arguments, but got %q", commandLine(c), first), commandLine(c)+" --help")
	}
}

// takesOne returns the action of a command that takes one argument, such as a "file".
func takesOne(what, advice string, action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.NArg() != 1 {
			return hint.New(commandLine(c)+" takes one "+what, advice)
		}
		return action(c)
	}
}

// takesSome returns the action of a command that takes one or more arguments, such as "files".
func takesSome(what, advice string, action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.NArg() == 0 {
			return hint.New(commandLine(c)+" takes one or more "+what, advice)
		}
		return action(c)
	}
}

// Run runs the command line. If args[0] is the name of a tool, such as that of a link called
// kubectl, it runs the tool.
func Run(ctx context.Context, args []string) error {
	if name := filepath.Base(args[0]); slices.Contains(tools, name) {
		args = slices.Concat([]string{"kelp", name}, args[1:])
	}
	if !isDaemon(args) {
		// gRPC warns of each attempt to reach a stopped etcd member. Commands report that themselves.
		grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	}
	if len(args) > 1 && slices.Contains([]string{"status", "doctor"}, args[1]) {
		klog.SetLogger(logr.Discard()) // client-go logs slow requests, which these commands report themselves
	}
	return execute(ctx, appFor(args), args)
}

// isDaemon reports whether a command line runs a server or an agent, whose log has a filter.
func isDaemon(args []string) bool {
	return len(args) > 1 && (args[1] == "agent" || args[1] == "server" && !slices.Contains(args, "leave"))
}

// execute runs a command line, with flags before or after the arguments.
func execute(ctx context.Context, app *cli.App, args []string) error {
	app.Metadata = map[string]any{typedLine: args}
	return app.RunContext(ctx, flagsFirst(app, args))
}

// root is the action of kelp without a command.
func root(c *cli.Context) error {
	switch {
	case c.Bool("version"):
		_, err := io.WriteString(c.App.Writer, version.String())
		return err
	case c.Args().Present():
		return unknownCommand(c.Args().First(), c.App.Commands, "kelp")
	}
	return cli.ShowAppHelp(c)
}

// Report prints an error and its hint, if it has one, and returns the exit status: that of the
// error, or 1.
func Report(w io.Writer, err error) int {
	if err == nil {
		return 0
	}
	if text := err.Error(); text != "" { // empty if the command has printed the problem
		fmt.Fprintln(w, "error: "+indent(text))
	}
	if advice := hint.Of(err); advice != "" {
		fmt.Fprintln(w, "hint: "+advice)
	}
	return exitStatus(err)
}
