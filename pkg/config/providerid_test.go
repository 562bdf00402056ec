package config

import (
	"strings"
	"testing"
)

func TestProviderIDComesFromTheSettingOrTheKubeletArgument(t *testing.T) {
	for _, c := range []struct {
		setting       string
		arguments     []string
		want, problem string
	}{
		{},
		{setting: "aws:///us-west-2a/i-1", want: "aws:///us-west-2a/i-1"},
		{arguments: []string{"max-pods=5", "provider-id=hcloud://1"}, want: "hcloud://1"},
		{arguments: []string{"provider-id=a://1", "--provider-id=a://x=2"}, want: "a://x=2"},
		{setting: "a://1", arguments: []string{"provider-id=a://1"}, want: "a://1"},
		{setting: "a://1", arguments: []string{"provider-id=a://2"}, want: "a://1", problem: "set only one of them"},
		{setting: "404 Not Found", want: "404 Not Found", problem: "contains a space"},
		{arguments: []string{"provider-id=a://1\n"}, want: "a://1\n", problem: "control character"},
		{setting: strings.Repeat("a", 1025), want: strings.Repeat("a", 1025), problem: "has 1025 bytes"},
	} {
		k := &checker{cfg: Config{Node: Node{ProviderID: c.setting}, Args: Args{Kubelet: c.arguments}}}
		k.providerID()
		if got := k.cfg.ProviderID(); got != c.want {
			t.Errorf("%q and %q: got %q, want %q", c.setting, c.arguments, got, c.want)
		}
		if c.problem == "" && len(k.errs) > 0 || c.problem != "" && (len(k.errs) != 1 || !strings.Contains(k.errs[0].Error(), c.problem)) {
			t.Errorf("%q and %q: got problems %v, want %q", c.setting, c.arguments, k.errs, c.problem)
		}
	}
}
