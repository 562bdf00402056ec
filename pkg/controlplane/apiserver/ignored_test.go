package apiserver

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// fileWith writes a file with this text, and returns its path.
func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestArgumentsWithoutEffectAreReported(t *testing.T) {
	t.Parallel()
	const nothing = "<nil>"
	for _, c := range []struct {
		args     string
		hardened bool
		want     string
	}{
		{want: nothing},
		{hardened: true, want: nothing},
		{args: "audit-log-path=/a audit-policy-file=/p", want: nothing},
		{args: "audit-log-path=/a", want: "audit-log-path in args.apiserver is ignored"},
		{args: "audit-log-path=/a", hardened: true, want: nothing},
		{args: "audit-webhook-config-file=/w", want: "audit-webhook-config-file in args.apiserver is ignored"},
		{args: "audit-policy-file=/p", want: "audit-policy-file in args.apiserver is ignored"},
		{args: "anonymous-auth=true", want: nothing},
		{args: "authorization-mode=AlwaysAllow", want: nothing},
		{args: "authorization-mode=AlwaysAllow anonymous-auth=false", want: nothing},
		{args: "authorization-mode=AlwaysAllow anonymous-auth=true", want: "anonymous-auth in args.apiserver is ignored"},
		{args: "authentication-token-webhook-config-file=/w", want: nothing},
		{args: "authentication-token-webhook-config-file=/w authentication-token-webhook-cache-ttl=0", want: nothing},
		{args: "authentication-token-webhook-config-file=/w authentication-token-webhook-cache-ttl=2s", want: "remembers each valid token for 10s"},
		{args: "service-account-issuer=https://a.example service-account-issuer=api", want: nothing},
		{args: "service-account-issuer=api service-account-issuer=https://a.example", want: "has disabled /.well-known/openid-configuration"},
		{args: "service-account-issuer=https://a.example?tenant=1", want: "has disabled /.well-known/openid-configuration"},
		{args: "token-auth-file=" + fileWith(t, "hunter2,a,1\r\nhunter3,b,2,\"x,y\""), want: nothing},
		{args: "token-auth-file=" + fileWith(t, "hunter2,a,1\n\n,b,2\n"), want: "line 3 of "},
		{args: "token-auth-file=" + fileWith(t, "hunter2,a,1\nhunter2,b,2\n"), want: "is ignored: line 2 contains the same token"},
		{args: "watch-cache-sizes=pods#0", want: nothing},
		{args: "watch-cache-sizes=pods#0,nodes#100", want: "each size above 0 of watch-cache-sizes"},
		{args: "default-watch-cache-size=0", want: "default-watch-cache-size in args.apiserver is ignored"},
	} {
		cfg := sample()
		cfg.Args.APIServer = strings.Fields(c.args)
		if c.hardened {
			cfg.Profile = config.ProfileHardened
		}
		opts, _, err := New(cfg, Inputs{Paths: cfg.Paths(), Datastore: sqlite}).options()
		if err != nil {
			t.Fatalf("%s: %v", c.args, err)
		}
		if got := fmt.Sprint(ignoredArguments(opts, cfg.Args.APIServer)); !strings.Contains(got, c.want) || strings.Contains(got, "hunter") {
			t.Errorf("%s: got %s, want %s", c.args, got, c.want)
		}
	}
}
