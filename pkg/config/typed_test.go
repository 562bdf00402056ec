package config

import (
	"slices"
	"testing"
)

func loadText(t *testing.T, text string) Config {
	t.Helper()
	cfg, _, err := Load(LoadOptions{File: t.TempDir() + "/config.yaml", Replacement: &Text{Name: "config.yaml", Data: []byte(text)}})
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return cfg
}

func TestBooleansOfAnsible(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]bool{"True": true, "TRUE": true, "yes": true, "'Yes'": true, "on": true, "1": true, "False": false, "FALSE": false, "no": false, "Off": false} {
		cfg := loadText(t, "cluster-init: "+word+"\nsnapshot-compress: "+word+"\ndisable-network-policy: "+word+"\n")
		if cfg.Snapshots.Compress != want || cfg.Disabled("network-policy") != want {
			t.Errorf("%s: a setting of kelp is %t, and one of k3s %t", word, cfg.Snapshots.Compress, cfg.Disabled("network-policy"))
		}
	}
}

func TestFilesOfTemplatesAndEditors(t *testing.T) {
	t.Parallel()
	cfg := loadText(t, "\ufeff---\r\ntls-san:\r\n#  - old\r\nlog-level: DEBUG\r\nwrite-kubeconfig-mode: 0o640\r\ndefault-runtime: nvidia\r\ncluster-cidr:\r\n---\r\n")
	if cfg.Log.Level != LogDebug || cfg.Kubeconfig.Mode != 0o640 || cfg.Containerd.DefaultRuntime != "nvidia" || !slices.Equal(cfg.Network.ClusterCIDRs, Default().Network.ClusterCIDRs) {
		t.Errorf("got %+v", cfg)
	}
}

// The last valid configuration is written by kelp, and must be accepted again.
func TestQuotedValuesCanContainAnything(t *testing.T) {
	t.Parallel()
	for _, want := range []string{"“a”", "“a", "a\u00a0b"} {
		text, err := loadText(t, "token: '"+want+"'\n").ExplicitYAML(Origins{"token": {Flag: "token"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := loadText(t, string(text)).Token; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
