//go:build e2e

package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// hostState lists everything that a failed start could have changed. It omits the times of FIFOs,
// because containers keep writing to them while kelp is stopped.
const hostState = `
find /etc/kelp /etc/cni /etc/systemd /etc/modules-load.d /etc/sysctl.d /usr/local/bin /opt/cni /var/lib/kelp /var/lib/kubelet /var/log/pods /var/lib/cni /srv /run/kelp \
	-type p -printf '%p %y %m %U:%G\n' -o -printf '%p %y %m %U:%G %s %T@ %l\n' 2>/dev/null | sort
ip -o addr | sed 's, tentative,,'
ip route
ip rule
nft --stateless list ruleset
cut -d' ' -f2-4 /proc/self/mounts
find /sys/fs/cgroup -type d -name 'kube*'
`

// invalidInput is a mistake of a user, or a host on which kelp cannot run.
type invalidInput struct {
	name   string
	before string   // a script that prepares the host
	config string   // the configuration file
	args   []string // further arguments of kelp server
	run    string   // runs this instead of "kelp server ARGS"
	after  string   // a script that undoes before
	want   []string // parts of the error message
}

var invalidInputs = []invalidInput{
	{name: "mistyped key", config: "network:\n  clusterCIDR: [10.42.0.0/16]\n", want: []string{"config.yaml:2", "clusterCIDR", "clusterCIDRs"}},
	{name: "key in the wrong section", config: "httpsPort: 6443\n", want: []string{"config.yaml:1", "httpsPort"}},
	{name: "invalid YAML", config: "network: [\n", want: []string{"config.yaml"}},
	{name: "value of the wrong type", config: "api: {httpsPort: many}\n", want: []string{"config.yaml:1", "many"}},
	{name: "invalid CIDR", config: "network: {clusterCIDRs: [10.42.0.0/99]}\n", want: []string{"config.yaml:1", "10.42.0.0/99"}},
	{name: "overlapping CIDRs", config: "network:\n  clusterCIDRs: [10.43.0.0/17]\n", want: []string{"10.43.0.0/17", "overlap", "10.43.0.0/16"}},
	{name: "different IP families", config: "network:\n  clusterCIDRs: [\"fd42::/48\"]\n", want: []string{"serviceCIDRs"}},
	{name: "unknown datastore", args: []string{"--datastore=mongo"}, want: []string{"mongo", "sqlite", "etcd"}},
	{name: "unknown flag", args: []string{"--cluster-cdir=10.42.0.0/16"}, want: []string{"cluster-cdir"}},
	{name: "invalid environment variable", run: "KELP_HTTPS_LISTEN_PORT=seven kelp server", want: []string{"KELP_HTTPS_LISTEN_PORT", "seven"}},
	{name: "unknown component argument", args: []string{"--kube-apiserver-arg=enable-admision-plugins=X"}, want: []string{"enable-admision-plugins", "enable-admission-plugins"}},
	{name: "component argument that kelp sets", args: []string{"--kube-apiserver-arg=etcd-servers=http://x"}, want: []string{"etcd-servers", "kelp"}},
	{name: "invalid value of a component argument", args: []string{"--kube-controller-manager-arg=node-monitor-period=soon"}, want: []string{"node-monitor-period", "soon"}},
	{
		name: "kubelet drop-in with an unknown field", before: "mkdir -p /etc/kelp/kubelet.conf.d; printf 'apiVersion: kubelet.config.k8s.io/v1beta1\\nkind: KubeletConfiguration\\nmaxPod: 5\\n' >/etc/kelp/kubelet.conf.d/10.conf",
		after: "rm -r /etc/kelp/kubelet.conf.d", want: []string{"10.conf:3", "maxPod"},
	},
	{name: "missing token file", args: []string{"--token-file=/srv/token"}, want: []string{"/srv/token"}},
	{name: "agent token", args: []string{"--token=kelp1." + strings.Repeat("0", 64) + ".agent.a.s"}, want: []string{"agent token"}},
	{name: "unknown component to disable", args: []string{"--disable=corends"}, want: []string{"corends", "coredns"}},
	{name: "not root", run: "setpriv --reuid=65534 --regid=65534 --clear-groups kelp server", want: []string{"root"}},
	{
		name: "port in use", before: "systemd-run -q --unit=taker socat TCP-LISTEN:6443,fork /dev/null; until ss -ltnH | grep -q :6443; do :; done",
		after: "systemctl stop taker", want: []string{"6443", "socat"},
	},
	{
		name: "read-only data directory", before: "mkdir -p /srv/ro; mount -t tmpfs -o ro none /srv/ro",
		args: []string{"--data-dir=/srv/ro"}, after: "umount /srv/ro", want: []string{"/srv/ro", "read-only"},
	},
	{
		name: "full data directory", before: "mkdir -p /srv/full; mount -t tmpfs -o size=1m none /srv/full; dd if=/dev/zero of=/srv/full/fill bs=64k 2>/dev/null || true",
		args: []string{"--data-dir=/srv/full"}, after: "umount /srv/full", want: []string{"/srv/full", "space"},
	},
	{
		name: "data directory is a file", before: "echo x >/srv/file",
		args: []string{"--data-dir=/srv/file"}, after: "rm /srv/file", want: []string{"/srv/file", "director"},
	},
	{
		name: "data directory of a newer version", before: `mkdir -p /srv/newer; echo '{"version":"v99.0.0"}' >/srv/newer/version.json`,
		args: []string{"--data-dir=/srv/newer"}, after: "rm -r /srv/newer", want: []string{"/srv/newer", "v99.0.0"},
	},
	{
		name: "clock before the CA is valid", before: futureCA,
		args: []string{"--data-dir=/srv/future"}, after: "rm -r /srv/future", want: []string{"clock", "2099"},
	},
	{
		name: "kernel without overlayfs", before: "grep -v overlay /proc/filesystems >/srv/filesystems; mount --bind /srv/filesystems /proc/filesystems",
		after: "umount /proc/filesystems; rm /srv/filesystems", want: []string{"overlay"},
	},
}

// futureCA creates a server CA that is valid from 2099 on.
const futureCA = `
tls=/srv/future/server/tls; mkdir -p -m 700 $tls; cd /srv/future
openssl ecparam -name prime256v1 -genkey -noout -out $tls/server-ca.key
openssl req -new -key $tls/server-ca.key -subj /CN=kelp-server-ca -out csr
touch index; echo 01 >serial
printf '[ca]\ndefault_ca=d\n[d]\ndatabase=index\nserial=serial\nnew_certs_dir=.\ndefault_md=sha256\npolicy=p\nx509_extensions=x\n[p]\ncommonName=supplied\n[x]\nbasicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,digitalSignature\n' >cnf
openssl ca -batch -config cnf -selfsign -keyfile $tls/server-ca.key -startdate 20990101000000Z -enddate 21090101000000Z -in csr -out $tls/server-ca.crt -notext 2>/dev/null
rm -f csr cnf index* serial* 01.pem; chmod 600 $tls/*
`

// kelp exits with status 1 and one line that describes the mistake, and changes nothing on the
// host.
func TestInvalidInputChangesNothing(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("bad"), "")
	for _, input := range invalidInputs {
		t.Run(strings.ReplaceAll(input.name, " ", "-"), func(t *testing.T) { checkRejected(t, s, input) })
		// If one start has left files, only its own test should fail.
		s.MustShell(t, "rm -rf /run/kelp; find /var/lib/kelp /var/lib/kubelet -mindepth 1 -delete")
	}
}

func checkRejected(t *testing.T, s *scenario.Server, input invalidInput) {
	t.Helper()
	if input.before != "" {
		s.MustShell(t, input.before)
	}
	if input.after != "" {
		t.Cleanup(func() {
			if _, err := s.Shell(scenario.ContextOf(t), input.after); err != nil {
				t.Error(err)
			}
		})
	}
	s.MustWriteFile(t, "/etc/kelp/config.yaml", input.config)
	if input.run == "" {
		input.run = strings.Join(append([]string{"kelp", "server"}, input.args...), " ")
	}
	before := s.MustShell(t, hostState)

	ctx, cancel := context.WithTimeout(t.Context(), scenario.Ready)
	defer cancel()
	// As a systemd unit, so that all processes that it starts can be stopped.
	r, err := s.Exec(ctx, "", "systemd-run", "--quiet", "--pipe", "--wait", "--collect", "--unit=kelp-bad", "sh", "-c", input.run)
	if err != nil {
		_, stopErr := s.Run(scenario.ContextOf(t), "systemctl", "stop", "kelp-bad")
		t.Fatalf("kelp did not exit: %v (%v); it printed:\n%s%s", err, stopErr, r.Stdout, r.Stderr)
	}
	printed := strings.TrimSpace(r.Stderr)
	if r.Code != 1 {
		t.Errorf("exit status %d, want 1", r.Code)
	}
	if lines := strings.Split(printed, "\n"); len(lines) > 2 || !strings.HasPrefix(lines[0], "error: ") || strings.TrimSpace(r.Stdout) != "" {
		t.Errorf("want one line that starts with \"error: \" and at most one hint, got:\n%s%s", r.Stdout, printed)
	}
	for _, want := range input.want {
		if !scenario.ContainsFold(printed, want) {
			t.Errorf("the error does not contain %q:\n%s", want, printed)
		}
	}
	if changed := diffLines(before, s.MustShell(t, hostState)); len(changed) > 0 {
		t.Errorf("kelp changed the host (-before +after), %d lines such as:\n%s", len(changed), strings.Join(changed[:min(len(changed), 12)], "\n"))
	}
}

// diffLines returns the lines that only one of two texts contains.
func diffLines(before, after string) []string {
	var changed []string
	old, now := strings.Split(before, "\n"), strings.Split(after, "\n")
	for _, line := range old {
		if !slices.Contains(now, line) {
			changed = append(changed, "- "+line)
		}
	}
	for _, line := range now {
		if !slices.Contains(old, line) {
			changed = append(changed, "+ "+line)
		}
	}
	return changed
}

// kelp does not start with a truncated database, and does not modify it.
func TestTruncatedDatabaseIsRejected(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("torn"), "")
	s.MustStartKelp(t)
	s.MustKubectl(t, "create", "configmap", "kept")
	s.MustStopKelp(t)
	s.MustShell(t, "cd /var/lib/kelp/server/db/sqlite; mkdir /root/db; cp -a . /root/db; truncate -s 40000 state.db; rm -f state.db-wal state.db-shm")
	checkRejected(t, s, invalidInput{want: []string{"state.db"}})
	s.MustShell(t, "cd /var/lib/kelp/server/db/sqlite; rm -f *; cp -a /root/db/. .")
	s.MustStartKelp(t)
	s.MustKubectl(t, "get", "configmap", "kept")
}
