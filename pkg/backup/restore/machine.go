package restore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// setup prepares a machine for the cluster in a snapshot. A new machine gets its settings and files. A
// server of the cluster keeps its own.
type setup struct {
	cfg      config.Config // with the restored settings, after plan
	snapshot *snapshotfile.Snapshot
	opts     Options

	drill    *fencing.Drill // nil unless the restore is one
	original original

	isNew   bool
	model   string // the server whose settings a new machine gets
	lost    []lostMachine
	report  Report
	created []string // files that undo removes
}

// plan decides what to change. It writes nothing.
func (m *setup) plan(last Record) (err error) {
	m.original, err = survey(m.snapshot)
	if err != nil {
		return err
	}
	if err := m.planDrill(); err != nil {
		return err
	}
	known, joined, err := membership.Read(m.cfg.Paths())
	if err != nil {
		return err
	}
	machines := m.original.members
	m.isNew = !datastore.HasData(m.cfg) && !joined
	m.report.Missing, m.report.Volumes, m.report.RollBack = m.snapshot.Missing, m.snapshot.Volumes, m.opts.RollBackVolumes
	if m.isNew {
		if err := m.planSettings(machines); err != nil {
			return err
		}
		for _, image := range m.original.images {
			m.report.Images = append(m.report.Images, image.Name)
		}
	} else if err := m.checkOwnInputs(); err != nil {
		return err
	}
	m.lost = chooseLost(machines, m.cfg.Node.Name, m.opts, func(server string) bool {
		// A second restore brings back the servers that the first one has removed.
		rejoined := slices.ContainsFunc(known.Servers, func(s membership.Server) bool { return s.Name == server })
		removed := slices.Contains(last.Removed, server) && !rejoined
		return m.drill != nil || m.isNew || removed
	})
	m.report.addMachines(machines, m.lost, m.cfg.Node.Name, registry.APIAddress(m.cfg))
	m.report.Tied, err = tiedWorkloads(m.snapshot.Keys(), m.original.nodes, lostNames(m.lost), m.ownNode())
	return err
}

func (m *setup) planSettings(machines []registry.Machine) (err error) {
	p := &settingsPlan{own: m.cfg, origins: m.opts.Origins}
	if p.host, err = pki.DetectHost(m.cfg.Paths()); err != nil {
		return err
	}
	var file []byte
	named := setupDirectories{}
	m.model = m.snapshot.Node
	if err := m.snapshot.EachFile(func(f snapshotfile.File) error {
		server, name, _ := strings.Cut(f.Name, "/")
		candidate := server == m.model || server == m.cfg.Node.Name
		if candidate && name == backup.SettingsFile {
			m.model, file = server, f.Content
		}
		named.add(f)
		return nil
	}); err != nil {
		return err
	}
	p.readOld(m.snapshot.Settings, file)
	p.adoptDirectory(named)
	u, remote, _ := store.ParseURL(m.opts.Source)
	if remote && u.Name == "" { // the bucket may be a copy of the old one
		p.old.S3.Bucket, p.old.S3.Folder = u.Bucket, u.Folder
	}
	var old registry.Machine
	if i := slices.IndexFunc(machines, func(r registry.Machine) bool { return r.Name == m.model }); i >= 0 {
		old = machines[i]
	}
	p.dropMachineArguments(slices.Concat(old.Addresses, old.External))
	if m.drill != nil {
		p.forDrill(m.original.labels)
	}
	p.choose()
	if m.cfg, err = p.result(); err != nil {
		return errors.Join(checkSettings(m.cfg, m.snapshot), err)
	}
	m.report.Settings, m.report.LeftOut = p.toWrite(), p.leftOut
	return m.leaveOutInvalid(stopsDatastore) // the other checks need the files
}

// filesDir returns where a restore unpacks the files of all servers.
func filesDir(p config.Paths) string {
	return filepath.Join(filepath.Dir(p.Restored), "restored-files")
}

// hostFiles returns the directory below which apply unpacks the files that the restored settings refer to.
func (m *setup) hostFiles() string {
	return filepath.Join(filesDir(m.cfg.Paths()), m.model, backup.HostDir)
}

// apply unpacks the files of the snapshot, and installs them and the settings on a new machine. It
// replaces no file.
func (m *setup) apply() error {
	paths := m.cfg.Paths()
	dir := filesDir(paths)
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove files of an earlier restore: %w", err)
	}
	var names []string
	if err := m.snapshot.EachFile(func(f snapshotfile.File) error {
		names, m.report.FilesDir = append(names, f.Name), dir
		return m.create(filepath.Join(dir, f.Name), f.Content, 0o700)
	}); err != nil || !m.isNew {
		return err
	}
	root := m.hostFiles()
	for _, file := range backup.ReferencedFiles(m.cfg, root) {
		if _, err := m.place(filepath.Join(root, file), file); err != nil {
			return err
		}
	}
	if err := m.checkRestoredInputs(); err != nil {
		return err
	}
	for _, name := range names {
		server, rest, _ := strings.Cut(name, "/")
		kind, relative, _ := strings.Cut(rest, "/")
		lost := slices.IndexFunc(m.lost, func(l lostMachine) bool { return l.Name == server })
		to := map[string]string{backup.ManifestsDir: paths.Manifests, backup.ChartsDir: paths.Charts}[kind]
		staysThere := m.opts.KeepServers && server != m.cfg.Node.Name
		if to == "" || staysThere {
			continue
		}
		placed, err := m.place(filepath.Join(dir, name), filepath.Join(to, relative))
		if err != nil {
			return err
		}
		if placed && kind == backup.ManifestsDir && lost >= 0 {
			m.lost[lost].Manifests = append(m.lost[lost].Manifests, relative)
		}
	}
	return m.writeSettings()
}

// place copies a file unless there is one. It reports whether the copy has the content now.
func (m *setup) place(from, to string) (bool, error) {
	content, err := os.ReadFile(from)
	if err != nil {
		return false, fmt.Errorf("read restored file: %w", err)
	}
	if _, err := os.Lstat(to); errors.Is(err, fs.ErrNotExist) {
		m.report.Files++
		return true, m.create(to, content, 0o755)
	}
	if existing, err := backup.ReadRegular(to, snapshotfile.MaxFile); err != nil || !bytes.Equal(existing, content) {
		m.report.LeftOut = append(m.report.LeftOut, fmt.Sprintf("%s (%s exists with other content)", from, to))
		return false, nil
	}
	return true, nil
}

func (m *setup) create(file string, content []byte, dirMode fs.FileMode) error {
	if err := atomicfile.MkdirAll(filepath.Dir(file), dirMode); err != nil {
		return fmt.Errorf("restore %s: %w", file, err)
	}
	m.created = append(m.created, file)
	return atomicfile.Write(file, content, 0o600)
}

// writeSettings writes the configuration file, or a drop-in if the user has one.
func (m *setup) writeSettings() error {
	origins := config.Origins{}
	for _, path := range m.report.Settings {
		origins[path] = fromSnapshot
	}
	text, err := m.cfg.ExplicitYAML(origins)
	if err != nil || len(text) == 0 {
		return err
	}
	file := cmp.Or(m.opts.ConfigFile, config.DefaultFile)
	comment := fmt.Sprintf("# Restored from the snapshot %q.\n", filepath.Base(m.snapshot.File))
	if _, err := os.Lstat(file); err == nil {
		comment += "# These settings override those in " + filepath.Base(file) + ".\n"
		file = filepath.Join(config.DropIns(file), "00-restored-"+strings.ToLower(time.Now().UTC().Format(store.TimeInName))+".yaml")
	}
	m.report.ConfigFile = file
	return m.create(file, append([]byte(comment), text...), 0o755)
}

// undo removes the files that apply has written.
func (m *setup) undo() (err error) {
	for _, file := range m.created {
		err = errors.Join(err, atomicfile.Remove(file))
	}
	return errors.Join(err, os.RemoveAll(filesDir(m.cfg.Paths())))
}
