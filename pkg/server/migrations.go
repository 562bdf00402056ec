package server

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/setup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
)

// afterMigrations adds the migrations of the cluster state to a list of components. Those that use
// the datastore start after them.
func afterMigrations(s *subsystems, list []supervisor.Component) []supervisor.Component {
	for i, c := range list {
		if slices.Contains(c.After, names.Datastore) {
			list[i].After = append(slices.Clone(c.After), names.Migrations)
		}
	}
	m := &formats.Migrator{
		Config: s.config, Documents: s.documents, Datastore: s.datastore.Client, API: s.connect,
		HasPodSecurityDefault: s.apiServer.HasPodSecurityDefault,
		Snapshot: func(ctx context.Context, format int) error {
			if s.onTrial {
				return nil // kelp upgrade has saved one
			}
			return save.ForPrevious(ctx, save.SourceOf(s.writingConfig()), format)
		},
	}
	return append(list,
		supervisor.Component{Name: names.Migrations, Essential: true, After: []string{names.Datastore}, Once: true, Run: m.Prepare},
		supervisor.Component{Name: names.MigrationsAPI, After: []string{names.APIServer}, Run: migrateWithAdoption(s, m), Message: m.StatusMessage})
}

// migrateWithAdoption returns a function that runs the migrations, and then adopts the directory of backups.
func migrateWithAdoption(s *subsystems, m *formats.Migrator) func(context.Context) error {
	migrated := func(ctx context.Context) (bool, error) {
		format, err := m.Format(ctx)
		return format == datadir.Current, err
	}
	return func(ctx context.Context) error {
		var adopting sync.WaitGroup
		defer adopting.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		adopting.Go(func() { setup.Adoption{Server: backupSetup(s), Documents: s.documents, Migrated: migrated}.Run(ctx) })
		return m.Run(ctx)
	}
}

// checkExternalFormat returns an error if this server must not exchange keys through an external
// datastore. A new server cannot read those of format 1, and would create a second set.
func checkExternalFormat(ctx context.Context, m *formats.Migrator) error {
	format, err := m.Format(ctx)
	if err != nil || format != 1 {
		return err
	}
	if installed, err := bundle.Installed(m.Config.Paths()); err != nil || installed {
		return err
	}
	return errors.New("the datastore contains a cluster with format 1: upgrade all its servers before you add this one")
}
