package preflight

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/firewall"
)

func TestCheckMachine(t *testing.T) {
	t.Parallel()
	fine := Machine{CPUs: 2, Memory: 4 << 30, Instances: 512, Watches: 1 << 20, Synced: true}
	with := func(change func(*Machine)) Machine { m := fine; change(&m); return m }
	for name, c := range map[string]struct {
		machine Machine
		role    Role
		warns   string
	}{
		"fine":                   {machine: fine, role: Server},
		"small for a server":     {machine: with(func(m *Machine) { m.Memory = 400 << 20 }), role: Server, warns: "400 MiB of memory, 2 CPUs; kelp server should have at least 512 MiB: add memory, or disable components with --disable"},
		"enough for an agent":    {machine: with(func(m *Machine) { m.Memory = 700 << 20 }), role: Agent},
		"half a gigabyte":        {machine: with(func(m *Machine) { m.Memory = 469 << 20 }), role: Server},
		"memory cannot be seen":  {machine: with(func(m *Machine) { m.Memory = 0 }), role: Server},
		"swap":                   {machine: with(func(m *Machine) { m.Swap = 2 << 30 }), role: Server},
		"few instances":          {machine: with(func(m *Machine) { m.Instances = 128 }), role: Server, warns: "limits per user: 128 instances, 1048576 watches; pods that watch files may fail with \"too many open files\": sysctl -w fs.inotify.max_user_instances=512, and add the settings to /etc/sysctl.d/90-kelp.conf"},
		"few watches":            {machine: with(func(m *Machine) { m.Watches = 8192 }), role: Server, warns: "fs.inotify.max_user_watches=131072"},
		"limits cannot be seen":  {machine: with(func(m *Machine) { m.Instances, m.Watches = 0, 0 }), role: Server},
		"clock not synchronized": {machine: with(func(m *Machine) { m.Synced = false }), role: Agent, warns: "no time synchronization is running"},
		"clock not readable":     {machine: with(func(m *Machine) { m.Synced, m.ClockErr = false, unix.EPERM }), role: Agent},
		"several things at once": {machine: with(func(m *Machine) { m.Synced, m.Instances = false, 128 }), role: Agent, warns: "\nno time synchronization is running"},
	} {
		found := checkMachine(c.machine, c.role)
		if got := texts(found, Warning); !strings.Contains(got, c.warns) || (c.warns == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.warns)
		}
		if texts(found, Error) != "" {
			t.Errorf("%s: got errors: %+v", name, found)
		}
	}
}

func TestObserveMachine(t *testing.T) {
	t.Parallel()
	m := observeMachine("/proc")
	if m.CPUs < 1 || m.Memory < 64<<20 || m.Instances == 0 || m.Watches == 0 {
		t.Errorf("this machine has %+v", m)
	}
}

func TestCheckSecurity(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]Security{
		"neither SELinux nor AppArmor is active":                               {},
		"it does not confine pods":                                             {SELinux: true, AppArmor: true},
		"AppArmor is enabled, but apparmor_parser is missing":                  {AppArmor: true},
		"AppArmor is enabled, and containers get the default profile":          {AppArmor: true, Parser: true},
		"apparmor_parser is missing: containers run without a profile: instal": {AppArmor: true},
	} {
		found := checkSecurity(s)
		if got := texts(found, Warning) + texts(found, Good); !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, want %q", s, got, want)
		}
	}
	root := t.TempDir()
	for path, text := range map[string]string{"sys/fs/selinux/enforce": "1", "sys/module/apparmor/parameters/enabled": "Y\n", "usr/sbin/apparmor_parser": ""} {
		path = filepath.Join(root, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if got := observeSecurity(root); got != (Security{SELinux: true, AppArmor: true, Parser: true}) {
		t.Errorf("got %+v", got)
	}
}

func TestCheckFsyncs(t *testing.T) {
	t.Parallel()
	with := func(slow int) Fsyncs {
		var s Fsyncs
		for i := range 60 {
			duration := time.Millisecond
			if i < slow {
				duration = 25 * time.Millisecond
			}
			s.Durations = append(s.Durations, duration)
		}
		return s
	}
	for name, c := range map[string]struct {
		fsyncs Fsyncs
		level  issue.Level
		want   string
	}{
		"fast":            {with(0), Good, "median 1ms, p95 1ms"},
		"one was delayed": {with(2), Good, "p95 1ms"},
		"slow":            {with(6), Warning, "disk of /db: median 1ms, p95 25ms; the datastore needs at most 10ms: use an SSD"},
		"one only, slow":  {Fsyncs{Durations: []time.Duration{2 * time.Second}}, Warning, "median 2s"},
		"broken":          {Fsyncs{Err: unix.EIO}, Warning, "cannot measure the speed of the disk of /db: input/output error"},
		"hangs":           {Fsyncs{Err: errStalled}, Warning, "the disk of /db hangs: a write did not finish within 3s"},
	} {
		found := checkFsyncs("/db", c.fsyncs)
		if got := texts(found, c.level); !strings.Contains(got, c.want) || len(found) != 1 {
			t.Errorf("%s: got %+v, want %s: %s", name, found, c.level, c.want)
		}
	}
	if found := checkFsyncs("/db", Fsyncs{Err: os.NewSyscallError("open", unix.EOPNOTSUPP)}); len(found) != 0 {
		t.Errorf("on a file system without support: %+v", found)
	}
}

func TestDatastoreDir(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = "/data"
	for kind, want := range map[config.DatastoreKind]string{
		config.DatastoreSQLite: "/data/server/db/sqlite", config.DatastoreEtcd: "/data/server/db/etcd", config.DatastoreExternal: "/data",
	} {
		cfg.Datastore.Kind = kind
		if got := datastoreDir(cfg, Server); got != want {
			t.Errorf("with %s it is %s, want %s", kind, got, want)
		}
		if got := datastoreDir(cfg, Agent); got != "/data" {
			t.Errorf("of an agent it is %s", got)
		}
	}
}

func TestObserveFsyncsLeavesNoFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := observeFsyncs(dir)
	if s.Err != nil && !errors.Is(s.Err, unix.EOPNOTSUPP) || s.Err == nil && len(s.Durations) == 0 {
		t.Errorf("got %+v", s)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if s := observeFsyncs(filepath.Join(dir, "missing")); !errors.Is(s.Err, unix.ENOENT) {
		t.Errorf("got %+v", s)
	}
}

func TestMeasurementEndsIfTheDiskHangs(t *testing.T) {
	t.Parallel()
	resume, ended := make(chan struct{}), make(chan struct{})
	s := measureFsyncs(func() error { <-resume; return unix.EIO }, func() { close(ended) }, time.Millisecond)
	if !errors.Is(s.Err, errStalled) {
		t.Errorf("got %+v", s)
	}
	close(resume)
	<-ended
}

func TestCheckKernelBuild(t *testing.T) {
	t.Parallel()
	all := func(but ...string) KernelBuild {
		b := KernelBuild{Release: "6.1.0-13-amd64", Options: map[string]string{}, Source: "/proc/config.gz"}
		for _, o := range kernelOptions {
			b.Options[o.name] = "y"
		}
		for _, name := range but {
			delete(b.Options, name)
		}
		return b
	}
	for name, c := range map[string]struct {
		build         KernelBuild
		warns, errors string
	}{
		"complete":      {build: all()},
		"no list":       {build: KernelBuild{Release: "6.1.0"}},
		"no limits":     {build: all("CFS_BANDWIDTH"), warns: "lacks CONFIG_CFS_BANDWIDTH (/proc/config.gz), which is needed for CPU limits"},
		"no containers": {build: all("PID_NS"), errors: "lacks CONFIG_PID_NS (/proc/config.gz), which is needed for containers"},
	} {
		found := checkKernelBuild(c.build)
		if got := texts(found, Warning); !strings.Contains(got, c.warns) || (c.warns == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.warns)
		}
		if got := texts(found, Error); !strings.Contains(got, c.errors) || (c.errors == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.errors)
		}
	}
}

func TestReadOptions(t *testing.T) {
	t.Parallel()
	const list = "# CONFIG_KEYS is not set\nCONFIG_PID_NS=y\nCONFIG_NF_NAT=m\n"
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write([]byte(list)); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{"config": []byte(list), "config.gz": packed.Bytes()} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, text, 0o644); err != nil {
			t.Fatal(err)
		}
		options, err := readOptions(path)
		if err != nil || options["PID_NS"] != "y" || options["NF_NAT"] != "m" || options["KEYS"] != "" {
			t.Errorf("%s: %v, %v", name, options, err)
		}
	}
}

func TestCheckSoftware(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	for name, c := range map[string]struct {
		software      Software
		warns, errors string
	}{
		"nothing": {},
		"k3s":     {software: Software{Processes: []Process{{9, "k3s-server"}, {10, "k3s-server"}}}, errors: "k3s is running (process 9) and conflicts with kelp over ports, /var/lib/kubelet and the network: to take its applications and volumes along, first follow docs/migrate.md"},
		"two":     {software: Software{Processes: []Process{{9, "k0s"}, {10, "kubelet"}}}, errors: "keeps its data\na kubelet is running"},
	} {
		found := checkSoftware(cfg, c.software)
		if got := texts(found, Warning); !strings.Contains(got, c.warns) || (c.warns == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.warns)
		}
		if got := texts(found, Error); !strings.Contains(got, c.errors) || (c.errors == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.errors)
		}
	}
	if got := texts(checkSocket(cfg, true), Error); !strings.Contains(got, "/run/kelp/containerd/containerd.sock") {
		t.Errorf("got %q", got)
	}
}

func TestObserveSoftware(t *testing.T) {
	t.Parallel()
	proc := t.TempDir()
	add := func(pid, name, namespace string) {
		dir := filepath.Join(proc, pid)
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, "ns"), 0o755), os.Symlink(namespace, filepath.Join(dir, "ns", "net"))); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "comm"), []byte(name+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	add("self", "kelp", "net:[1]")
	add("7", "k3s-server", "net:[1]")
	add("8", "kubelet", "net:[2]") // in a container
	add("9", "bash", "net:[1]")
	s := observeSoftware(proc)
	if len(s.Processes) != 1 || s.Processes[0] != (Process{7, "k3s-server"}) {
		t.Errorf("got %+v", s)
	}
}

func TestSocketInUse(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	if inUse(socket) {
		t.Error("a missing socket is in use")
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if !inUse(socket) {
		t.Error("a listening socket is not in use")
	}
}

func TestInspectDoesNotChangeTheDataDirectory(t *testing.T) {
	t.Parallel()
	cfg := dataDir(t)
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	report := Inspect(cfg, Server, firewall.ReadOnce(t.Context()))
	for _, check := range []string{"disk speed", "time", "swap", "inotify", "memory and cpus", "other software", "firewall", "security modules"} {
		if os.Geteuid() == 0 && !strings.Contains(checks(report), check+"\n") && check != "time" && check != "disk speed" {
			t.Errorf("%s was not checked: %+v", check, report.Findings)
		}
	}
	if left, err := os.ReadDir(cfg.DataDir); err != nil || len(left) != 0 {
		t.Errorf("the data directory was changed: %v, %v", left, err)
	}
}

func checks(r Report) string {
	var names strings.Builder
	for _, f := range r.Findings {
		names.WriteString(f.Subject + "\n")
	}
	return names.String()
}
