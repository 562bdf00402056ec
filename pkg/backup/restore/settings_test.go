package restore

import (
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func loadText(t *testing.T, text string, flags map[string][]string, host config.Host) (config.Config, config.Origins) {
	t.Helper()
	loaded, origins, err := config.Load(config.LoadOptions{File: os.DevNull, Replacement: &config.Text{Name: "mine", Data: []byte(text)}, Flags: flags})
	if err != nil {
		t.Fatal(err)
	}
	cfg, _ := loaded.Complete(host) // the host of the test has no IPv6 address
	return cfg, origins.WithComputed(loaded, cfg)
}

func TestWhichSettingsANewMachineGets(t *testing.T) {
	t.Parallel()
	oldHost, newHost := config.Host{Name: "old", IPv4: netip.MustParseAddr("192.0.2.1")}, config.Host{Name: "new", IPv4: netip.MustParseAddr("192.0.2.9")}
	for name, c := range map[string]struct {
		old, own string
		flags    map[string][]string
		format2  bool // only the settings of the cluster
		written  string
		leftOut  []string
		err      string
	}{
		"defaults": {},
		"settings of the cluster": {
			old:     "disable: [metrics-server]\ngateway: {trustedProxies: [198.51.100.0/24]}\nnetwork: {serviceCIDRs: [10.60.0.0/16]}",
			written: "network.serviceCIDRs components.disable gateway.trustedProxies",
		},
		"own DNS address": {old: "network: {clusterDNS: [10.43.0.53]}", written: "network.clusterDNS"},
		"the user's value stays": {
			old: "snapshots: {retain: 3, name: old}", own: "snapshots: {retain: 5}",
			written: "snapshots.name", leftOut: []string{"snapshots.retain: 3 (this machine sets it in mine:1)"},
		},
		"settings of the machine": {
			old:     "token: a-secret-of-the-old-cluster\nnode: {name: old, taints: ['a=b:NoSchedule']}\napi: {tlsSANs: [k8s.example.com]}\ndatastore: {kind: etcd}",
			written: "api.tlsSANs", leftOut: []string{"node.name: old", "node.taints", "datastore.kind: etcd"},
		},
		"arguments": {
			old:     "args: {kubelet: [max-pods=50, provider-id=x], apiserver: ['a=http://192.0.2.1:80', b=192.0.2.10]}",
			written: "args.apiserver args.kubelet", leftOut: []string{"args.apiserver: a=http://192.0.2.1:80", "args.kubelet: provider-id=x"},
		},
		"flags of the command": {
			old:     "s3: {bucket: b, accessKey: old-key, secretKey: old-secret}",
			flags:   map[string][]string{"s3-credentials-file": {"/etc/s3"}, "s3-folder": {"drill"}, "token-file": {"/root/token"}, "log-level": {"debug"}},
			written: "s3.bucket s3.folder s3.credentialsFile", leftOut: []string{"s3.accessKey", "s3.secretKey"},
		},
		"Secret for servers that join": {
			old: "s3: {bucket: b, authFrom: s3}", flags: map[string][]string{"s3-credentials-file": {"/etc/s3"}},
			written: "s3.bucket s3.authFrom s3.credentialsFile",
		},
		"same store with its scheme": {
			old: "s3: {bucket: b, authFrom: s3, endpoint: s3.example.com}", own: "s3: {endpoint: 'https://s3.example.com'}",
			written: "s3.bucket s3.authFrom", leftOut: []string{"s3.endpoint"},
		},
		"Secret would hide the role": {
			old: "s3: {bucket: b, authFrom: s3}", own: "s3: {instanceRole: true}",
			written: "s3.bucket", leftOut: []string{"s3.authFrom"},
		},
		"bucket without credentials": {
			old: "s3: {bucket: b, credentialsFile: /etc/s3}\nsnapshots: {retain: 3}", format2: true,
			written: "snapshots.retain", leftOut: []string{"s3.bucket: b (missing credentials"},
		},
		"mistake of the user":  {old: "s3: {bucket: b, authFrom: s3}", flags: map[string][]string{"s3-credentials-file": {"keys"}}, err: "not an absolute path"},
		"machine without IPv6": {old: "network: {clusterCIDRs: [10.42.0.0/16, 'fd00:42::/56'], serviceCIDRs: [10.43.0.0/16, 'fd00:43::/112']}", err: "no IPv6 address"},
	} {
		old, oldOrigins := loadText(t, c.old, nil, oldHost)
		file, err := old.ExplicitYAML(oldOrigins)
		if err != nil {
			t.Fatal(err)
		}
		if c.format2 {
			file = nil
		}
		p := &settingsPlan{host: newHost}
		p.own, p.origins = loadText(t, c.own, c.flags, newHost)
		p.readOld(old.ClusterSettings(), file)
		p.dropMachineArguments(old.Node.IPs)
		p.choose()
		cfg, err := p.result()
		if err != nil || c.err != "" {
			if c.err == "" || err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: got the error %v, want %q", name, err, c.err)
			}
			continue
		}
		if got := strings.Join(p.toWrite(), " "); got != c.written || len(p.leftOut) != len(c.leftOut) || cfg.Network.ClusterDNS[0] != old.Network.ClusterDNS[0] {
			t.Errorf("%s: writes %q with DNS at %v, and leaves out %q", name, got, cfg.Network.ClusterDNS, p.leftOut)
			continue
		}
		for i, text := range p.leftOut {
			if !strings.HasPrefix(text, c.leftOut[i]) || strings.Contains(text, "old-secret") {
				t.Errorf("%s: leaves out %q, want %q", name, text, c.leftOut[i])
			}
		}
	}
}
