package server

import (
	"context"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// checkDrill returns an error if this machine holds a drill, and a configuration would end its isolation.
func checkDrill(cfg config.Config) error {
	// The start reports an unreadable epoch, and a restore replaces it.
	if d, _ := drill.Current(cfg.Paths()); d == nil {
		return nil
	}
	return drill.CheckConfig(cfg)
}

// isolate sets the packet rules of a drill. It comes before all components, so that after a reboot no pod
// starts without them.
func (s *start) isolate(ctx context.Context) (err error) {
	if s.drill, err = drill.Current(s.config.Paths()); err != nil {
		return err
	}
	if s.drill == nil {
		return drill.CheckEnded(ctx)
	}
	if err := drill.CheckConfig(s.config); err != nil {
		return err
	}
	log.G(ctx).WithField("name", s.drill.Snapshot).Info("starting as a drill, isolated from the original cluster")
	return drill.NewFirewall(*s.drill, s.config).Ensure(ctx)
}

// effective returns the configuration that components get.
func (o options) effective(cfg config.Config) config.Config {
	if o.drill == nil {
		return cfg
	}
	return drill.Restrict(cfg)
}

// withEffective returns appliers that get the effective configuration instead of that of the files.
func (o options) withEffective(list []reload.Applier) []reload.Applier {
	for i, a := range list {
		list[i].Apply = func(ctx context.Context, cfg config.Config) error { return a.Apply(ctx, o.effective(cfg)) }
	}
	return list
}

func drillComponents(s *subsystems) []supervisor.Component {
	if s.drill == nil {
		return nil
	}
	firewall := drill.NewFirewall(*s.drill, s.config)
	return []supervisor.Component{{Name: names.Drill, Run: firewall.Run, Ready: firewall.Ready}}
}
