package restore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// stopsDatastore selects the mistakes with which the restore could not build its datastore.
func stopsDatastore(m inputs.Mistake) bool { return m.Input == names.Datastore }

// stopsCluster selects the mistakes with which kelp or its pods do not start.
func stopsCluster(m inputs.Mistake) bool {
	stopsPods := m.Input == names.Kubelet && m.Code == health.InputRejected
	return stopsStart(m) || stopsPods
}

// checkRestoredInputs leaves out the restored inputs with which a new machine would not start, and reports
// the other mistakes. The files of the snapshot must be in place.
func (m *setup) checkRestoredInputs() error {
	if m.opts.Inputs == nil {
		return nil
	}
	if err := m.leaveOutInvalid(stopsCluster); err != nil {
		return err
	}
	m.report.addMistakes(m.opts.Inputs.Check(m.cfg))
	return nil
}

// leaveOutInvalid removes the restored arguments and drop-ins that cause the selected mistakes. It returns an
// error if that does not help.
func (m *setup) leaveOutInvalid(selected func(inputs.Mistake) bool) error {
	if m.opts.Inputs == nil {
		return nil
	}
	parts := m.restoredParts()
	omissions, err := chooseOmissions(parts, func(without []*part) error {
		if err := m.placeDropIns(parts, without); err != nil {
			return err
		}
		return joinMistakes(m.opts.Inputs.Check(withoutArguments(m.cfg, without)), selected)
	})
	if err != nil {
		return m.errInvalid(err)
	}
	var without []*part
	for _, o := range omissions {
		without = append(without, o.part)
		name := o.dropIn
		if name == "" {
			name = o.setting + ": " + strings.Join(o.arguments, ", ")
		} else {
			m.report.Files--
		}
		m.report.LeftOut = append(m.report.LeftOut, fmt.Sprintf("%s (invalid: %s)", name, o.reason()))
	}
	m.cfg = withoutArguments(m.cfg, without)
	lists := backup.ArgumentLists(&m.cfg)
	m.report.Settings = slices.DeleteFunc(m.report.Settings, func(path string) bool { return lists[path] != nil && len(*lists[path]) == 0 })
	return m.placeDropIns(parts, without)
}

// reason returns the cause on one line. It does not repeat a single argument.
func (o omission) reason() string {
	text := o.cause.Error()
	if problem, found := errors.AsType[*arguments.Problem](o.cause); found && slices.Equal(o.arguments, blamedArguments(o.cause)) && len(o.arguments) == 1 {
		text = arguments.WithoutFileContent(problem.Err.Error())
	}
	return printable.Line(text)
}

// restoredParts returns the drop-ins that this restore has installed, and the arguments from the snapshot.
func (m *setup) restoredParts() (parts []*part) {
	dirs := []string{filepath.Clean(m.cfg.Kubelet.ConfigDir), filepath.Clean(m.cfg.Containerd.ConfigDir)}
	for _, file := range m.created {
		if slices.Contains(dirs, filepath.Dir(file)) {
			parts = append(parts, &part{dropIn: file})
		}
	}
	lists := backup.ArgumentLists(&m.cfg)
	for _, path := range slices.Sorted(maps.Keys(lists)) {
		if slices.Contains(m.report.Settings, path) {
			parts = append(parts, partsOf(path, *lists[path])...)
		}
	}
	return parts
}

func withoutArguments(cfg config.Config, parts []*part) config.Config {
	lists := backup.ArgumentLists(&cfg)
	for _, p := range parts {
		if list := lists[p.setting]; list != nil {
			*list = slices.DeleteFunc(slices.Clone(*list), func(argument string) bool { return slices.Contains(p.arguments, argument) })
		}
	}
	return cfg
}

// placeDropIns removes the drop-ins that are left out, and installs the others again.
func (m *setup) placeDropIns(all, without []*part) error {
	for _, p := range all {
		switch {
		case p.dropIn == "":
		case slices.Contains(without, p):
			if err := atomicfile.Remove(p.dropIn); err != nil {
				return err
			}
		case !atomicfile.Exists(p.dropIn):
			content, err := os.ReadFile(filepath.Join(m.hostFiles(), p.dropIn))
			if err != nil {
				return fmt.Errorf("read restored file: %w", err)
			}
			if err := atomicfile.Write(p.dropIn, content, 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// errInvalid returns the error for a mistake that the restore cannot leave out. If it is in an argument from
// the snapshot, the files of that argument stay on this machine, so that the user can correct them.
func (m *setup) errInvalid(cause error) error {
	err := fmt.Errorf("kelp would not start after the restore: %w", cause)
	lists := backup.ArgumentLists(&m.cfg)
	for _, argument := range blamedArguments(cause) {
		for _, path := range m.report.Settings {
			if lists[path] == nil || !slices.Contains(*lists[path], argument) {
				continue
			}
			var blamed config.Config
			blamed.Args.APIServer = blamedArguments(cause)
			files := backup.ReferencedFiles(blamed, m.hostFiles())
			m.created = slices.DeleteFunc(m.created, func(file string) bool { return slices.Contains(files, file) })
			return hint.Wrap(err, fmt.Sprintf("without that argument, the cluster would lose data or allow more than before; "+
				"correct its file on this machine, or set %s in %s, which replaces the list in the snapshot; then repeat the restore",
				path, cmp.Or(m.opts.ConfigFile, config.DefaultFile)))
		}
	}
	return hint.Wrap(err, "correct that, and repeat the restore")
}
