package inputs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	certutil "k8s.io/client-go/util/cert"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
)

func component(name string) Component {
	all := Components()
	return all[slices.IndexFunc(all, func(c Component) bool { return c.Name == name })]
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func content(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func read(t *testing.T, c Component, cfg config.Config) Set {
	t.Helper()
	set, err := c.Read(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func restore(t *testing.T, c Component, set Set, cfg config.Config) config.Config {
	t.Helper()
	restored, err := c.Restore(set, cfg, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return restored
}

func keyPair(t *testing.T) (certificate, key string) {
	t.Helper()
	c, k, err := certutil.GenerateSelfSignedCertKey("example.test", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return string(c), string(k)
}

// An earlier live setting or setting of the cluster, such as a retention, could delete data.
func TestOnlySettingsOfTheMachineThatNeedARestartAreRecorded(t *testing.T) {
	t.Parallel()
	fields := config.Fields()
	for _, c := range Components() {
		for _, setting := range c.Settings {
			i := slices.IndexFunc(fields, func(f config.Field) bool { return f.Path == setting })
			if i < 0 || fields[i].Scope != "node" || fields[i].Change != config.Restart || fields[i].Secret {
				t.Errorf("%s records %s", c.Name, setting)
			}
		}
	}
}

func TestRestoreChangesOnlyOneComponentAndNoFileOfTheUser(t *testing.T) {
	t.Parallel()
	kubelet, cfg := component(names.Kubelet), config.Default()
	cfg.Kubelet.ConfigDir = t.TempDir()
	cfg.Args.Kubelet = []string{"--eviction-hard=memory.available<1Mi,nodefs.available<1%", "config-dir=" + cfg.Kubelet.ConfigDir}
	edited := write(t, cfg.Kubelet.ConfigDir+"/sub/a.conf", "old")
	working := read(t, kubelet, cfg)

	write(t, edited, "new")
	write(t, cfg.Kubelet.ConfigDir+"/b.conf", "added")
	now := cfg
	now.Args.Kubelet, now.Args.Proxy, now.Snapshots.Retain, now.Kubelet.ProtectKernelDefaults = nil, []string{"masquerade-all"}, 99, true
	restored := restore(t, kubelet, working, now)

	dropIns := kubelet.kind.Files(restored.Kubelet.ConfigDir)
	if len(dropIns) != 1 || content(t, dropIns[0]) != "old" || content(t, edited) != "new" {
		t.Errorf("the kubelet reads %v, and the user's file contains %q", dropIns, content(t, edited))
	}
	if !slices.Equal(restored.Args.Kubelet, cfg.Args.Kubelet[:1]) || restored.Kubelet.ProtectKernelDefaults {
		t.Errorf("the kubelet gets %v, %+v", restored.Args.Kubelet, restored.Kubelet)
	}
	if got := config.Settings(config.Diff(now, nil, restored, nil)); len(got) != len(kubelet.Settings) {
		t.Errorf("the changed settings are %v", got)
	}
	if info, err := os.Stat(dropIns[0]); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("other users can read the copy: %v, %v", info, err)
	}
}

func TestFilesThatFilesNameAreRestored(t *testing.T) {
	t.Parallel()
	api, cfg, dir := component(names.APIServer), config.Default(), t.TempDir()
	_, key := keyPair(t)
	write(t, dir+"/client.key", key)
	write(t, dir+"/hook/kubeconfig", "users: [{user: {client-key: ../client.key}}]\nconditions: [{path: /livez}]\n")
	cfg.Args.APIServer = []string{"admission_control_config_file=" + write(t, dir+"/admission.yaml", "kubeConfigFile: hook/kubeconfig\n")}
	working := read(t, api, cfg)
	write(t, dir+"/hook/kubeconfig", "users: [")

	if got := api.Differences(working, read(t, api, cfg), cfg, nil); !slices.Equal(got, []string{dir + "/hook/kubeconfig has changed"}) {
		t.Errorf("the differences are %q", got)
	}
	_, admission := splitArgument(restore(t, api, working, cfg).Args.APIServer[0])
	kubeconfig := content(t, strings.TrimSpace(strings.TrimPrefix(content(t, admission), "kubeConfigFile:")))
	if !strings.Contains(kubeconfig, "client-key: "+dir+"/client.key") || !strings.Contains(kubeconfig, "path: /livez") {
		t.Errorf("the restored kubeconfig is %q", kubeconfig)
	}
}

func TestKeysTokensAndStaticPodsNeverGoBack(t *testing.T) {
	t.Parallel()
	cfg, dir := config.Default(), t.TempDir()
	_, key := keyPair(t)
	cfg.Kubelet.ConfigDir = dir + "/none"
	cfg.Args.Kubelet = []string{"pod-manifest-path=" + write(t, dir+"/pod.yaml", "kind: Pod"), "provider-id=old"}
	cfg.Args.APIServer = []string{
		"encryption-provider-config=" + write(t, dir+"/keys.yaml", "secret: a"), "token-auth-file=" + write(t, dir+"/tokens.csv", "a,b,c"),
		"etcd-prefix=/old", "some-cert-file=" + write(t, dir+"/both.pem", key),
	}
	for _, name := range []string{names.APIServer, names.Kubelet} {
		if set := read(t, component(name), cfg); len(set.Files) > 0 || strings.Contains(set.Settings, "old") {
			t.Errorf("the record of %s contains %+v", name, set)
		}
	}
	api, now := component(names.APIServer), cfg
	now.Args.APIServer = []string{"encryption-provider-config=/new.yaml", "etcd-prefix=/new", "typo=1"}
	got := restore(t, api, read(t, api, cfg), now).Args.APIServer
	if want := []string{cfg.Args.APIServer[3], now.Args.APIServer[0], now.Args.APIServer[1]}; !slices.Equal(got, want) {
		t.Errorf("the API server gets %q, want %q", got, want)
	}
}

func TestCertificatesGoBackOnlyIfTheyAreDamaged(t *testing.T) {
	t.Parallel()
	api, cfg := component(names.APIServer), config.Default()
	old, _ := keyPair(t)
	rotated, _ := keyPair(t)
	file := write(t, t.TempDir()+"/ca.crt", old)
	cfg.Args.APIServer = []string{"oidc-ca-file=" + file}
	working := read(t, api, cfg)
	for text, want := range map[string]string{rotated: rotated, rotated[:200]: old, "": old} {
		write(t, file, text)
		differs := len(api.Differences(working, read(t, api, cfg), cfg, nil)) > 0
		_, used := splitArgument(restore(t, api, working, cfg).Args.APIServer[0])
		if content(t, used) != want || differs != (want == old) || (used == file) != (want == rotated) {
			t.Errorf("with %d bytes, the API server reads %s, and the inputs differ: %t", len(text), used, differs)
		}
	}
}

func TestDifferencesNameTheFileAndNoValue(t *testing.T) {
	t.Parallel()
	api, before := component(names.APIServer), config.Default()
	before.Args.APIServer = []string{"event-ttl=1h", "v=2", "oidc-client-id=old"}
	file := write(t, t.TempDir()+"/config.yaml", "args:\n  apiserver:\n  - event-ttl=1h\n  - oidc-client-id=hunter2\n  - profiling\n")
	cfg, origins, err := config.Load(config.LoadOptions{File: file})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(api.Differences(read(t, api, before), read(t, api, cfg), cfg, origins))
	for _, want := range []string{file + ":4: the argument oidc-client-id has changed", file + ":5: the argument profiling is new", "the argument v was removed"} {
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") || strings.Contains(got, "event-ttl") {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestRevisionIgnoresWhatComponentsWrite(t *testing.T) {
	t.Parallel()
	cfg, dir := config.Default(), t.TempDir()
	cfg.Args.APIServer = []string{"audit-log-path=" + dir + "/audit.log", "tls-sni-cert-key=" + dir + "/a.crt," + dir + "/a.key:example.test"}
	first := Revision(cfg)
	write(t, dir+"/audit.log", "event")
	if Revision(cfg) != first {
		t.Error("the audit log changes the revision")
	}
	write(t, dir+"/a.key", "key")
	if Revision(cfg) == first {
		t.Error("the key does not change the revision")
	}
}
