package preflight

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/kine"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/node/firewall"
	"github.com/kelp-project/kelp/pkg/node/hostruntime"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/clock"
	"github.com/kelp-project/kelp/pkg/version"
)

// Role is the role of a machine.
type Role string

// The roles. A server is also an agent, unless that is disabled.
const (
	Server Role = "server"
	Agent  Role = "agent"
)

// Run checks the host before kelp changes anything. The error contains everything that prevents
// kelp from running. On a server that was ready before, problems of the node part are only
// warnings: its control plane and datastore must start.
func Run(cfg config.Config, role Role) (Report, error) { return RunAfter(cfg, nil, role) }

// RunAfter is like Run, but returns all errors that the last valid configuration does not have. Last
// can be nil.
func RunAfter(cfg config.Config, last *config.Config, role Role) (Report, error) {
	r := inspect(cfg, role).tolerateLowSpace(cfg)
	if r.Holder != 0 {
		return r, datadir.InUse(cfg.DataDir, r.Holder) // other findings are consequences
	}
	if last != nil && r.Err() != nil {
		if err := r.newErrors(inspect(*last, role)); err != nil {
			return r, err
		}
	}
	establishedServer := role == Server && datadir.Established(cfg.Paths())
	agentAwaitsAddress := role == Agent && atomicfile.Exists(cfg.Paths().ClusterFile) && onlyAddresses(r)
	if establishedServer || agentAwaitsAddress {
		r = r.tolerateNode()
	}
	nodeHasRun := atomicfile.Exists(cfg.Paths().ContainerdRoot) || atomicfile.Exists(cfg.Paths().KubeletConfig)
	firstStart := !establishedServer && !nodeHasRun
	if firstStart && r.Err() == nil {
		r.Findings = slices.Concat(r.Findings, tryNode(cfg), tryHostRuntime(cfg))
	}
	return r, r.refusal()
}

// onlyAddresses reports whether the machine lacks nothing but an address, which it may get later.
func onlyAddresses(r Report) bool {
	return !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Level == Error && f.Subject != "addresses" })
}

// NewErrors returns the errors that the checks of the host find for a configuration, but not for the
// one with which kelp runs or ran last.
func NewErrors(cfg, last config.Config, role Role) error {
	r := inspect(cfg, role)
	if r.Err() == nil {
		return nil
	}
	return r.newErrors(inspect(last, role))
}

// CheckRestart checks the host for a new process on the data directory of the running one, whose
// ports and lock do not count. The error contains everything that would prevent it from running.
func CheckRestart(cfg config.Config, role Role) error { return inspect(cfg, role).Err() }

// Inspect runs all checks, also those that are too slow for a start, such as the speed of the disk.
// What a running kelp uses on this data directory does not count as a problem.
func Inspect(cfg config.Config, role Role, rules firewall.Reading) Report {
	return inspection{holderOf: datadir.Holder, advises: true, rules: rules}.run(cfg, role)
}

// InspectForErrors is like Inspect, but omits the slow checks that find only warnings.
func InspectForErrors(cfg config.Config, role Role) Report {
	return inspection{holderOf: datadir.Holder}.run(cfg, role)
}

// InspectOwnHost is InspectForErrors for the running kelp, which must not open its SQLite database again.
func InspectOwnHost(cfg config.Config, role Role) Report {
	// The process remembers the token of its start, which a rotation may have replaced.
	cfg.Token = ""
	cfg.TokenFile = ""
	self := func(string) (int, error) { return os.Getpid(), nil }
	return inspection{holderOf: self}.run(cfg, role)
}

// inspection says how to check the host.
type inspection struct {
	// holderOf returns the value of Report.Holder for a data directory.
	holderOf func(dataDir string) (int, error)
	// advises enables the checks that find only warnings.
	advises bool
	rules   firewall.Reading // for one of these
}

func (in inspection) run(cfg config.Config, role Role) Report {
	if holder, _ := in.holderOf(cfg.DataDir); holder != 0 && !cfg.Containerd.External() {
		cfg.Containerd.Endpoint = hostruntime.Recorded(cfg.Paths()) // the running kelp may have it from a flag
	}
	r := in.checkStart(cfg, role)
	if os.Geteuid() != 0 {
		return r
	}
	add := func(found ...Finding) { r.Findings = append(r.Findings, found...) }
	if r.Holder == 0 && r.Err() == nil { // a running kelp reports what fails
		add(tryNode(cfg)...)
	}
	if !cfg.Components.DisableAgent {
		if cfg.KubeProxyEnabled() {
			add(checkPacketFilters(observePacketFilters())...)
		}
		add(checkKernelBuild(observeKernelBuild("/"))...)
	}
	add(checkSoftware(cfg, observeSoftware("/proc"))...)
	add(tryHostRuntime(cfg)...)
	dir := datastoreDir(cfg, role)
	if d, err := observeDisk(dir); err == nil && d.Usable() {
		add(checkDatastoreDisk(cfg.DataDir, dir, d)...)
	}
	if in.advises {
		add(in.advise(cfg, role, r.Holder)...)
	}
	return r
}

// advise runs the checks that find only warnings. The status does not run them, so they cannot return errors.
func (in inspection) advise(cfg config.Config, role Role, holder int) []Finding {
	var r Report
	add := func(found ...Finding) { r.Findings = append(r.Findings, found...) }
	if !cfg.Components.DisableAgent {
		add(checkSecurity(observeSecurity("/"))...)
		add(checkShutdown(observeSystemd())...)
	}
	if holder == 0 { // a running kelp knows whether the gateway has got its ports
		add(checkGatewayPorts(cfg, observeGatewayPorts("/proc"))...)
	}
	add(inspectFirewall(cfg, in.rules)...)
	add(checkProxies(observeProxies("/proc", holder))...)
	dir := datastoreDir(cfg, role)
	if d, err := observeDisk(dir); err == nil && d.Usable() && !d.ReadOnly && d.Free > minFree {
		add(checkFsyncs(dir, observeFsyncs(d.Path))...)
	}
	return r.tolerate(func(Finding) bool { return true }).Findings
}

func inspect(cfg config.Config, role Role) Report {
	return inspection{holderOf: datadir.Holder}.checkStart(cfg, role)
}

// checkStart runs the checks that precede each start.
func (in inspection) checkStart(cfg config.Config, role Role) Report {
	if os.Geteuid() != 0 {
		// Other users cannot see everything.
		return Report{Findings: []Finding{failure("root", "this command requires root", "use sudo")}}
	}
	var r Report
	add := func(found ...Finding) { r.Findings = append(r.Findings, found...) }
	add(good("root", "running as root"))

	holder, err := in.holderOf(cfg.DataDir)
	if err != nil {
		add(failure("lock", err.Error(), "use a data directory on a local file system"))
	}
	r.Holder = holder

	d, err := observeDisk(cfg.DataDir)
	add(checkDisk(cfg, d, err)...)
	if !d.Usable() {
		return r
	}
	add(checkData(cfg)...)
	if role == Server {
		add(checkDatabase(cfg, holder)...)
		add(checkClockSet(time.Now(), version.Made())...)
		add(checkCertificates(cfg, time.Now())...)
		if err := token.Check(cfg); err != nil {
			add(failure("token", err.Error(), ""))
		}
	}
	needed := ports(cfg, role)
	listeners, err := observeListeners("/proc", func(l Listener) bool { return slices.ContainsFunc(needed, l.conflicts) })
	add(checkPorts(needed, listeners, err, r.Holder)...)
	machine := observeMachine("/proc")
	machine.WillRaise = r.Holder == 0 && !cfg.Components.DisableAgent && !cfg.Kubelet.ProtectKernelDefaults
	add(checkMachine(machine, role)...)
	interfaces, err := observeInterfaces(cfg.Paths())
	add(checkInterfaces(cfg, interfaces, err)...)
	add(checkRanges(cfg, interfaces.Host, config.Reachable())...)
	if !cfg.Components.DisableAgent {
		if r.Holder == 0 && !cfg.Containerd.External() {
			add(checkSocket(cfg, inUse(cfg.Paths().ContainerdSocket))...)
		}
		before := len(r.Findings)
		add(checkRuntimeSwitch(cfg.Paths())...)
		add(checkDamaged(cfg.Paths().ContainerdDamaged)...)
		add(checkKernel(cfg, observeKernel(cfg.Network.Backend))...)
		add(checkKernelLog("/dev/kmsg", readText("/proc/self/uid_map"))...)
		add(checkCgroups(observeCgroups("/sys/fs/cgroup"))...)
		for i := range r.Findings[before:] {
			r.Findings[before+i].OnlyNode = true
		}
	}
	return r
}

// checkDamaged reports the backup of corrupt containerd data, which uses space until it is deleted.
func checkDamaged(dir string) []Finding {
	if _, err := os.Stat(dir); err != nil {
		return nil
	}
	return []Finding{warning("containerd", "the data of containerd was corrupt and was re-created; a backup of the old data is in "+dir,
		"check the disk; to delete this backup of the damaged containers and images: rm -r "+dir)}
}

// checkDatabase checks the SQLite database, if it is in use. The holder is the process that has locked
// the data directory. That process must not open the file: closing it would release SQLite's locks, and
// another program could then delete the write-ahead log.
func checkDatabase(cfg config.Config, holder int) []Finding {
	if datastore.Kind(cfg) != config.DatastoreSQLite || holder == os.Getpid() {
		return nil
	}
	file := cfg.Paths().SQLiteFile
	if err := kine.Intact(file); err != nil {
		return []Finding{failure("database", err.Error(), hint.Of(err)).WithCode(health.From(err, "").Code)}
	}
	if !atomicfile.Exists(file) {
		return nil
	}
	return []Finding{good("database", file+" is valid")}
}

// checkClockSet reports a clock that is behind the build time of kelp: it was not set yet, on a
// machine without a battery. CAs that are created now would be expired once it is set. built is
// zero if it is unknown.
func checkClockSet(now, built time.Time) []Finding {
	if !clock.Unset(now, built) {
		return nil
	}
	return []Finding{failure("clock", fmt.Sprintf("the clock says %s, but this kelp was built on %s: new certificates would expire as soon as the clock is set", now.UTC().Format(time.DateOnly), built.UTC().Format(time.DateOnly)),
		"set the clock, or wait for chrony or systemd-timesyncd: systemd restarts kelp").WithCommand("timedatectl set-ntp true")}
}

// checkCertificates reports CAs that are missing, damaged or not valid yet, so that no certificates
// can be issued.
func checkCertificates(cfg config.Config, now time.Time) []Finding {
	if err := pki.CheckKeys(cfg.Paths()); err != nil && !datadir.IsFormat1(cfg.Paths()) { // its migration adds keys
		return []Finding{failure("certificates", err.Error(), hint.Of(err))}
	}
	table := pki.Table(cfg)
	found, err := pki.Read(table)
	if err == nil {
		_, err = pki.Plan(table, found, now)
	}
	if err != nil {
		return []Finding{failure("certificates", err.Error(), "")}
	}
	if found[pki.ServerCA].Chain == nil {
		return nil
	}
	return []Finding{good("certificates", "the CAs are valid")}
}
