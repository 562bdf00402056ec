package server

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/supervisor"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
)

// siteSettings are the settings that apply to all sites.
var siteSettings = []string{"gateway.redirectToHTTPS", "gateway.defaultCertificate", "gateway.allowCrossNamespace"}

// gatewaySettings are the settings that the manifest of the gateway contains.
var gatewaySettings = []string{"gateway.accessLog", "gateway.trustedProxies", "gateway.proxyProtocol", failoverSetting}

// acmeSettings are the settings of certificates for host names that all nodes share.
var acmeSettings = []string{
	"gateway.acme.email", "gateway.acme.server", "gateway.acme.authFrom", "gateway.acme.dns.provider", "gateway.acme.dns.authFrom",
	"gateway.acme.dns.nameserver", "gateway.acme.dns.zones", "gateway.acme.dns.resolvers",
}

// coreDNS is the name of the packaged component that the component cluster-dns adapts.
const coreDNS = "coredns"

// disable is the setting that lists the disabled components.
const disable = "components.disable"

// appliers returns the functions that apply changed settings without a restart.
func appliers(s *subsystems) []reload.Applier {
	list := append(node.Appliers(s.node),
		reload.Applier{Name: names.JoinAPI, Settings: slices.Concat([]string{"alerts.format", "alerts.disableReport", "history.disable", disable, volumenode.KeepSetting}, backupSettings(), siteSettings, gatewaySettings, acmeSettings, updateSettings), Apply: s.join.Apply},
		reload.Applier{Name: names.GatewayCertificates, Settings: append([]string{"gateway.acme.caFile", "gateway.acme.dns.hook"}, acmeSettings...), Apply: s.websites.Apply},
		reload.Applier{Name: names.Snapshots, Settings: backupSettings(), Apply: s.applySnapshots},
		reload.Applier{Name: names.PackagedComponents, Settings: append([]string{disable}, gatewaySettings...), Apply: s.packaged.Apply},
		reload.Applier{Name: names.VolumeTrash, Settings: []string{volumenode.KeepSetting}, Apply: s.volumes.trash.Apply},
		reload.Applier{Name: names.Alerts, Settings: []string{"alerts.webhook", "alerts.heartbeat", "alerts.format", "alerts.disableReport"}, Apply: s.alerts.secrets.Apply},
		reload.Applier{Name: names.Updates, Settings: updateSettings, Apply: s.planner.Apply},
		reload.Applier{Name: names.Ingress, Settings: siteSettings, Apply: func(_ context.Context, cfg config.Config) error {
			s.sites.Set(cfg.Gateway)
			return nil
		}},
		virtualAddressApplier(s))
	return append(list, s.switches...)
}

// newSwitch returns the switch of a component, and adds the applier that makes it follow a setting.
func (s *subsystems) newSwitch(name, setting string, enabled func(config.Config) bool) *toggle.Switch {
	t := toggle.New(enabled(s.config))
	s.switches = append(s.switches, reload.Applier{Name: name, Settings: []string{setting}, Apply: func(_ context.Context, cfg config.Config) error {
		t.Set(enabled(cfg))
		return nil
	}})
	return t
}

func newReloader(s *subsystems) *reload.Reloader {
	return reload.New(reload.Options{
		Source: s.source, Running: s.configured, WatchFiles: []string{s.config.Paths().ClusterFile}, Restart: s.restart,
		Appliers: append(s.withEffective(appliers(s)), backupConfigApplier(s)),
		// A setting that needs a restart may repair a failed component.
		RestartNow: func() bool {
			return slices.ContainsFunc(s.snapshot().Components, func(c supervisor.Status) bool { return c.State == supervisor.Failing })
		},
		Check:   func(ctx context.Context, desired config.Config) error { return Check(ctx, desired, s.configured, nil) },
		Invalid: process.NotifyInvalid,
	})
}
