package server

import (
	"context"
	"net/http"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/setup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
)

// backupSettings returns the settings of snapshots and of the bucket that change without a restart.
func backupSettings() (paths []string) {
	for _, f := range config.Fields() {
		if setup.Sets(f) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

func (s *subsystems) applySnapshots(ctx context.Context, cfg config.Config) error {
	if err := s.snapshots.Apply(ctx, cfg); err != nil {
		return err
	}
	s.uploads.Set(hasBackupPlace(cfg))
	return nil
}

// hasBackupPlace reports whether a server sends its backups to the cluster's bucket or directory.
func hasBackupPlace(cfg config.Config) bool {
	return cfg.S3.Enabled() || cfg.Snapshots.Shared(cfg.S3) != ""
}

// backupConfig returns the configuration with the current settings of backups. A drill does not restrict
// it, because it reads the backups of the original.
func (s *subsystems) backupConfig() config.Config {
	cfg, _, _ := s.backups.Peek()
	return cfg
}

// writingConfig is backupConfig for components that write backups. A drill restricts it.
func (s *subsystems) writingConfig() config.Config { return s.effective(s.backupConfig()) }

// backupConfigApplier updates backupConfig. It is the last applier, so all others have those settings.
func backupConfigApplier(s *subsystems) reload.Applier {
	return reload.Applier{Name: names.VolumeJobs, Settings: backupSettings(), Apply: func(_ context.Context, cfg config.Config) error {
		s.backups.Set(cfg)
		s.volumes.stores.Reconnect()
		return nil
	}}
}

func backupSetup(s *subsystems) setup.Server {
	return setup.Server{Source: s.source, Running: s.backupConfig, Kube: s.connect, Reconnect: s.volumes.stores.Reconnect}
}

func backupSetupEndpoint(s *subsystems) endpoint {
	return endpoint{setup.Path, onlyServers(backupSetup(s)), []string{http.MethodPost}}
}
