package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/pkg/cluster/join/userdata"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// cloudInit is the output format of kelp token create for user data.
const cloudInit = "cloud-init"

// userDataOf returns the options of the user data that the command line asks for, or nil.
func userDataOf(c *cli.Context) (*userdata.Options, error) {
	o := &userdata.Options{InstallURL: c.String("install-url"), Flags: c.Args().Slice()}
	switch {
	case given(c, "output") == cloudInit:
		return o, o.Validate()
	case c.Args().Present():
		return nil, hint.Wrap(fmt.Errorf("%s takes no arguments without -o cloud-init, but got %q", commandLine(c), c.Args().First()), commandLine(c)+" --help")
	case o.InstallURL != "":
		return nil, errors.New("--install-url requires -o cloud-init")
	}
	return nil, nil
}

// findServer sets the server and its CA to those of the kubeconfig that kelp kubeconfig would print.
func findServer(o *userdata.Options, cfg config.Config, address string) (err error) {
	if o.Server, err = apiAddress(cfg, address); err != nil {
		return err
	}
	text, err := pki.New(cfg).Export(pki.Export{Address: o.Server})
	if err != nil {
		return err
	}
	client, err := clientcmd.RESTConfigFromKubeConfig(text)
	if err != nil {
		return fmt.Errorf("read the cluster's CA: %w", err)
	}
	o.CA = string(client.CAData)
	return nil
}

func printUserData(c *cli.Context, o userdata.Options, t token.Token, expires time.Time) error {
	if err := makePrivate(c.App.Writer); err != nil {
		return err
	}
	if !expires.IsZero() {
		fmt.Fprintf(c.App.ErrWriter, "note: no machine can join with this user data after %s. For an auto-scaling group, use --ttl=0.\n", expires.Local().Format(time.DateTime))
	}
	_, err := fmt.Fprint(c.App.Writer, o.CloudConfig(t))
	return err
}
