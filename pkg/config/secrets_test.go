package config

import "testing"

func TestFilesWithSecretsAreRecognized(t *testing.T) {
	t.Parallel()
	for _, kind := range []struct {
		contains      func([]byte) bool
		secret, plain []string
	}{
		{
			SettingsContainSecret,
			[]string{
				"token: hunter2", "etcd-s3-secret-key: hunter2", "alerts: {webhook: 'https://hooks.example/T0/B0'}",
				"s3: {proxy: 'http://me:hunter2@proxy:3128'}", "kube-apiserver-arg: [oidc-client-secret=hunter2]", "vpn-auth: name=tailscale,joinKey=hunter2",
				"token: hunter2\n  broken: [", "tokn: hunter2", "# token: kelp1.0123456789abcdef.agent.default.hunter2",
			},
			[]string{
				"", "#tokenFile: /etc/kelp/token", "token-file: /etc/kelp/token", "token: ''", "secrets-encryption: true", "kubeconfig: {group: admins}",
				"s3: {endpoint: s3.example, credentialsFile: /etc/kelp/s3}", "kube-apiserver-arg: [token-auth-file=/etc/tokens]", "node-nam: [",
			},
		},
		{
			VariablesContainSecret,
			[]string{
				"KELP_TOKEN=$hunter2", "export K3S_DATASTORE_ENDPOINT='postgres://db/?password=hunter2'", "KELP_ALERTS_WEBHOOK=https://hooks.example/T0",
				"A=b\nHTTPS_PROXY=http://me:hunter2@proxy:3128", "AWS_SECRET_ACCESS_KEY=hunter2", "#KELP_TOKEN=hunter2",
			},
			[]string{"", "HTTPS_PROXY=http://proxy:3128", "KELP_TOKEN_FILE=/etc/kelp/token", "KELP_TOKEN=", "GOGC=50"},
		},
		{
			RegistriesContainSecret,
			[]string{
				"configs:\n  r.example:\n    auth:\n      username: me\n      password: hunter2", `{"configs": {"r.example": {"auth": {"auth": "bWU6aA=="}}}}`,
				"mirrors: {docker.io: {endpoint: ['https://me:hunter2@r.example']}}",
			},
			[]string{"", "mirrors: {docker.io: {endpoint: ['https://r.example']}}", "configs: {r.example: {tls: {key_file: /etc/r.key}}}"},
		},
	} {
		for _, text := range kind.secret {
			if !kind.contains([]byte(text)) {
				t.Errorf("the secret in %q is not found", text)
			}
		}
		for _, text := range kind.plain {
			if kind.contains([]byte(text)) {
				t.Errorf("%q counts as secret", text)
			}
		}
	}
}
