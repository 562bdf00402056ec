package cli

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func ingressServeCommand() *cli.Command {
	return &cli.Command{
		Name: "serve", Usage: "Serve the Ingresses and IngressRoutes of a class, such as internal", ArgsUsage: "CLASS",
		Description: `Run this on a server, as root. It creates or annotates the IngressClass. All classes share the
addresses of the gateway, so you must say which clients may use the sites of this one.

Examples:
  # Serve a class of ingress-nginx to the local network
  kelp ingress serve internal --like nginx --from 192.168.0.0/16

  # Serve a class of Traefik to all clients
  kelp ingress serve traefik-external --like traefik --from all`,
		Flags: withConfigFlags(
			&cli.StringFlag{Name: "like", Usage: "Behave like this `CONTROLLER`: nginx, traefik or kelp"},
			&cli.StringFlag{Name: "from", Usage: "Serve only these `CIDRS`, with commas between them, or all"},
			&cli.BoolFlag{Name: "take-over", Usage: "Serve the class although its IngressClass names another controller"},
		),
		Action: serveClass,
	}
}

func serveClass(c *cli.Context) error {
	m := ingress.Migration{Class: c.Args().First(), Like: c.String("like"), From: c.String("from"), TakeOver: c.Bool("take-over")}
	if c.NArg() != 1 || m.Like == "" || m.From == "" {
		return hint.New("kelp ingress serve takes one class, --like and --from", "for example: kelp ingress serve internal --like nginx --from 192.168.0.0/16")
	}
	if err := m.Validate(); err != nil {
		return err
	}
	cfg, err := loadAsRoot(c)
	if err != nil {
		return err
	}
	client, err := apiClient(cfg)
	if err != nil {
		return err
	}
	if err := m.Apply(c.Context, client); err != nil {
		if err = fmt.Errorf("serve IngressClass %s: %w", m.Class, err); errors.Is(err, ingress.ErrOtherController) {
			return hint.Wrap(err, "if that controller does not run, add --take-over")
		}
		return err
	}
	fmt.Fprintf(c.App.Writer, "serving the class %s like %s to these clients: %s\n", m.Class, m.Like, m.From)
	return nil
}
