package cli

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// userTTL is the default validity of a user's certificate.
const userTTL = 8 * time.Hour

func kubeconfigCommand() *cli.Command {
	return &cli.Command{
		Name:  "kubeconfig",
		Usage: "Print a kubeconfig for kubectl on another machine",
		Description: `Run this on a server, as root. The kubeconfig contains a private key: keep it secret. If the
output is a file, only its owner can read it. The names contain an ID of the cluster, so you can
merge the kubeconfig with those of other clusters.

Each kubeconfig has a new client certificate. Without --user, it is for the administrator, and
valid for a year. With --user, give the user or a group permissions with RBAC.

Examples:
  # Print the administrator's kubeconfig, with api.virtualAddress or the first name in api.tlsSANs
  kelp kubeconfig > kelp.yaml

  # Use the address of a load balancer
  kelp kubeconfig --server kelp.example.com > kelp.yaml

  # Give a user access for a week
  kelp kubeconfig --user alice --group developers --namespace shop --ttl 7d > alice.yaml`,
		Flags: withConfigFlags(
			&ownFlag{&cli.StringFlag{Name: "server", Usage: "Connect to the API server at `ADDRESS`, such as kelp.example.com or 10.0.0.1:6443"}},
			&cli.StringFlag{Name: "user", Usage: "Issue a client certificate for the user `NAME`"},
			&cli.StringSliceFlag{Name: "group", Usage: "Make the user a member of `GROUP`; can be repeated"},
			&cli.StringFlag{Name: "namespace", Aliases: []string{"n"}, Usage: "Let kubectl use the namespace `NAME` by default; this gives no permissions"},
			durationFlag("ttl", userTTL, "Expire the user's certificate after `DURATION`, such as 8h or 7d"),
		),
		Action:      printKubeconfig,
		Subcommands: kubeconfigSubcommands(),
	}
}

func printKubeconfig(c *cli.Context) error {
	export := pki.Export{User: c.String("user"), Groups: c.StringSlice("group"), Validity: c.Duration("ttl"), Namespace: c.String("namespace")}
	switch {
	case export.User == "" && (len(export.Groups) > 0 || c.IsSet("ttl")):
		return errors.New("--group and --ttl require --user")
	case export.Validity <= 0:
		return errors.New("--ttl must be greater than 0")
	case export.Namespace != "" && len(validation.IsDNS1123Label(export.Namespace)) > 0:
		return fmt.Errorf("--namespace: %q is not the name of a namespace", export.Namespace)
	}
	if err := users.CheckName(export.User); err != nil {
		return fmt.Errorf("--user: %w", err)
	}
	cfg, err := loadOnServer(c)
	if err != nil {
		return err
	}
	if export.Address, err = apiAddress(cfg, c.String("server")); err != nil {
		return err
	}
	text, err := exportAndRecord(c, cfg, export)
	if err != nil {
		return err
	}
	if err := makePrivate(c.App.Writer); err != nil {
		return err
	}
	_, err = c.App.Writer.Write(text)
	return err
}

// makePrivate makes a file unreadable for other users, because the shell has created it with its
// umask. It does nothing with a terminal or a pipe.
func makePrivate(w io.Writer) error {
	out, isFile := w.(*os.File)
	if !isFile {
		return nil
	}
	info, err := out.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	if err := out.Chmod(0o600); err != nil {
		return fmt.Errorf("make the kubeconfig readable only for its owner: %w", err)
	}
	return nil
}

// apiAddress returns the address of the API server for other machines, host:port. The user can give
// a host, a host with a port or a URL.
func apiAddress(cfg config.Config, given string) (string, error) {
	if given == "" {
		return pki.ExternalAddress(cfg), nil
	}
	address, err := config.ServerAddress(given)
	if err != nil {
		return "", fmt.Errorf("--server: %w", err)
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("--server: %w", err)
	}
	if !strings.HasSuffix(strings.TrimSuffix(given, "/"), ":"+port) { // ServerAddress added the default port
		port = strconv.Itoa(int(cfg.API.HTTPSPort))
	}
	return net.JoinHostPort(host, port), nil
}
