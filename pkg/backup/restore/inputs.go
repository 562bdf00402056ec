package restore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// checkOwnInputs decides whether a machine that keeps its settings also keeps its last working inputs. It
// returns an error if kelp would not start after the restore.
func (m *setup) checkOwnInputs() (err error) {
	if m.report.keepsInputs, err = m.ranThisCluster(); err != nil || m.opts.Inputs == nil {
		return err
	}
	mistakes := m.opts.Inputs.CheckOwn()
	fatal := joinMistakes(mistakes, stopsStart)
	if fatal != nil && m.report.keepsInputs {
		fatal = m.opts.Inputs.CheckFallback()
	}
	if fatal != nil {
		return hint.Wrap(fmt.Errorf("kelp would not start after the restore, so nothing was restored: %w", fatal), "correct that, and repeat the restore")
	}
	m.report.addMistakes(mistakes)
	return nil
}

// ranThisCluster reports whether this machine was last ready as a server of the snapshot's cluster, with a local
// datastore. Otherwise its last valid configuration does not fit the restored data.
func (m *setup) ranThisCluster() (bool, error) {
	paths := m.cfg.Paths()
	last, _, err := config.Load(config.LoadOptions{File: paths.LastConfig})
	if err != nil || last.Datastore.Endpoint != "" || !datadir.Established(paths) {
		return false, nil //nolint:nilerr // it is missing, or of a newer version
	}
	hasKeys, err := bundle.Installed(paths)
	if err != nil || hasKeys {
		return hasKeys, err // a server with keys accepts only the snapshots of its cluster
	}
	record, _ := identity.Read(paths) // the restore replaces a damaged record
	return record.Cluster != "" && record.Cluster == m.snapshot.CAHash, nil
}

func stopsStart(m inputs.Mistake) bool { return m.Code == health.StartInputInvalid }

// joinMistakes returns the selected mistakes as one error, or nil.
func joinMistakes(mistakes []inputs.Mistake, selected func(inputs.Mistake) bool) error {
	var all []error
	for _, m := range mistakes {
		if selected(m) {
			all = append(all, m.Err)
		}
	}
	return errors.Join(all...)
}

// addMistakes adds the mistakes with which kelp starts.
func (r *Report) addMistakes(mistakes []inputs.Mistake) {
	for _, m := range mistakes {
		line := printable.Line(m.Err.Error())
		switch {
		case m.Code == health.InputIgnored, slices.Contains(r.Fallback, line):
		case stopsStart(m):
			r.Fallback = append(r.Fallback, line)
		default:
			r.Rejected = append(r.Rejected, line)
		}
	}
}
