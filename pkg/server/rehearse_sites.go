package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/pki"
)

// closesSitesSince is the first format whose versions close each site that asks for protection that kelp cannot give.
const closesSitesSince = 8

// checkSitesStayOpen returns an error if this version would close a site that the running one serves.
func checkSitesStayOpen(ctx context.Context, cfg config.Config) error {
	format, err := datadir.Format(cfg.Paths())
	if err != nil || format >= closesSitesSince {
		return err
	}
	client, err := kubeclient.Connect(pki.KubeconfigOf(cfg.Paths(), pki.Kelp), "kelp-rehearsal")
	if err != nil {
		return err
	}
	sites, err := ingress.WouldClose(ctx, client, cfg.Gateway)
	if err != nil {
		return fmt.Errorf("could not check whether sites would close: %w", err)
	}
	if len(sites) > 0 {
		text := "these sites ask for protection that kelp cannot give, and would answer with the status 503:\n  " + strings.Join(sites, "\n  ")
		return hint.New(text, "correct or remove what is named, and upgrade again; docs/reference/gateway.md#annotations-of-ingresses lists the checks that kelp supports")
	}
	return nil
}
