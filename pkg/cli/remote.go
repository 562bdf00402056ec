package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/remote"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// remoteHelp is a paragraph in the help of each command that can run with a kubeconfig.
const remoteHelp = "Without root, or on another machine, it uses your kubeconfig to run on a server.\n\n"

// clientFlags are the flags that take effect on the user's machine when a server runs the command.
var clientFlags = []string{"kubeconfig", "context", "wait", "timeout", "watch", "port"}

// allowKubeconfig lets the commands that servers offer run with a kubeconfig.
func allowKubeconfig(commands []*cli.Command, parents string) {
	for _, c := range commands {
		allowKubeconfig(c.Subcommands, parents+c.Name+" ")
		usesHistorySource := slices.Contains([]string{"history", "dashboard"}, parents+c.Name)
		if remote.Options(parents+c.Name) == nil && !usesHistorySource {
			continue
		}
		c.Description = strings.Replace(c.Description, "Examples:", remoteHelp+"Examples:", 1)
		c.Flags = append(c.Flags,
			&cli.StringFlag{Name: "kubeconfig", Usage: "Run the command on the server in this kubeconfig `FILE`", TakesFile: true},
			&cli.StringFlag{Name: "context", Usage: "Use the context with this `NAME` in the kubeconfig"})
		if !usesHistorySource {
			c.Action = hereOrOnServer(parents+c.Name, c.Action)
		}
	}
}

// hereOrOnServer returns an action that lets a server run the command if a kubeconfig applies.
func hereOrOnServer(command string, here cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		request, unfit := requestOf(c, command)
		client, err := kubeconfigClient(c, unfit)
		if err != nil {
			return err
		}
		if client == nil {
			return here(c)
		}
		return remoteCall{c, *client, request}.run()
	}
}

// kubeconfigClient returns a client if the user asks for a kubeconfig, or if the command cannot be about
// this machine, and otherwise nil. If no server can run the command line, unfit says why.
func kubeconfigClient(c *cli.Context, unfit error) (*remote.Client, error) {
	cfg := toolConfig(c)
	files := remote.Kubeconfigs(cfg.Kubeconfig.Path)
	if c.IsSet("kubeconfig") {
		files = []string{c.String("kubeconfig")}
	}
	asked := c.IsSet("kubeconfig") || c.IsSet("context")
	suitsMachine := unfit != nil || len(files) == 0 || administersMachine(c, cfg)
	switch {
	case suitsMachine && !asked:
		return nil, nil
	case unfit != nil:
		return nil, unfit
	case len(files) == 0:
		return nil, hint.New("--context needs a kubeconfig", "set KUBECONFIG, or use --kubeconfig")
	}
	client, err := remote.Connect(files, c.String("context"))
	if err != nil {
		return nil, err
	}
	return &client, nil
}

// administersMachine reports whether the user is root on a machine that has kelp.
func administersMachine(c *cli.Context, cfg config.Config) bool {
	if os.Geteuid() != 0 {
		return false
	}
	return configFile(c) != "" || cfg.S3.Enabled() || remote.HasKelp("/", config.DefaultFile+"*", cfg.DataDir+"/*", cfg.Paths().StatusSocket)
}

// requestOf returns a command line as a request, or an error if it has a flag for this machine.
func requestOf(c *cli.Context, command string) (remote.Request, error) {
	r, set := remote.Request{Command: command, Options: url.Values{remote.Argument: c.Args().Slice()}}, c.LocalFlagNames()
	for _, f := range c.Command.Flags {
		switch name := f.Names()[0]; {
		case !slices.Contains(set, name), slices.Contains(clientFlags, name):
		case slices.Contains(remote.Options(command), name):
			r.Options.Set(name, c.String(name))
		default:
			return r, hint.New("--"+name+" cannot be used with a kubeconfig", "use sudo on a server")
		}
	}
	return r, nil
}

// remoteCall is a command that a server runs.
type remoteCall struct {
	cli     *cli.Context
	client  remote.Client
	request remote.Request
}

func (r remoteCall) run() error {
	if !r.cli.Bool("watch") {
		return r.print(r.cli.Context, r.cli.App.Writer, r.cli.App.ErrWriter)
	}
	return watchStatus(r.cli, func(ctx context.Context, screen io.Writer) error {
		Report(screen, r.print(ctx, screen, screen))
		return nil
	})
}

// print writes the output of the command, and returns its exit status as an error.
func (r remoteCall) print(ctx context.Context, stdout, stderr io.Writer) error {
	result, err := r.result(ctx)
	if errors.Is(err, remote.ErrForbidden) || errors.Is(err, remote.ErrUnsupported) {
		return r.printVisible(ctx, stdout, stderr, err)
	}
	if err != nil {
		return err
	}
	if isTable(given(r.cli, "output")) {
		fmt.Fprintf(stderr, "note: this is the output of server %s\n", result.Server)
	}
	if _, err := io.WriteString(stdout, result.Stdout); err != nil {
		return err
	}
	fmt.Fprint(stderr, result.Stderr)
	if result.Status != 0 {
		return cli.Exit("", result.Status)
	}
	return nil
}

// result runs the command. With --wait, it repeats it while the server is not ready.
func (r remoteCall) result(ctx context.Context) (remote.Result, error) {
	if !r.cli.Bool("wait") {
		return r.client.Run(ctx, r.request)
	}
	waiting, cancel := context.WithTimeout(ctx, r.cli.Duration("timeout"))
	defer cancel()
	for {
		result, err := r.client.Run(ctx, r.request)
		mayEnd := errors.Is(err, remote.ErrUnavailable) || errors.Is(err, remote.ErrNotRun)
		if result.Status == 0 && !mayEnd {
			return result, err
		}
		if poll.Pause(waiting, watchInterval); waiting.Err() != nil {
			return result, err
		}
	}
}
