package cis

import (
	"strings"
	"testing"
)

func TestChecks(t *testing.T) {
	t.Parallel()
	files := func(list ...File) Evidence { return Evidence{Files: list} }
	args := func(component, name, value string) Evidence {
		return Evidence{Args: map[string]map[string]string{component: {name: value}}}
	}
	const api = apiserverName
	for name, c := range map[string]struct {
		check     Check
		good, bad Evidence
		err       string
	}{
		"mode": {
			maxMode(adminKubeconfig, 0o600), files(File{"/etc/kelp/kubeconfig.yaml", 0o400, "root:root"}),
			files(File{"/etc/kelp/kubeconfig.yaml", 0o640, "root:root"}), "has mode 640",
		},
		"mode of one of several files": {
			maxMode(pkiFilesWith("key"), 0o600), files(File{"/var/lib/kelp/server/tls/a.key", 0o600, ""}),
			files(File{"/var/lib/kelp/server/tls/a.key", 0o600, ""}, File{"/var/lib/kelp/agent/tls/b.key", 0o644, ""}), "b.key has mode 644",
		},
		"owner": {
			ownedByRoot(pkiFiles), files(File{"/var/lib/kelp/server/tls", 0o700, "root:root"}),
			files(File{"/var/lib/kelp/server/tls/a.crt", 0o600, "root:users"}), "belongs to root:users",
		},
		"missing file": {
			maxMode(serviceFiles, 0o600), files(File{"/usr/lib/systemd/system/kelp-agent.service", 0o600, ""}),
			files(File{"/usr/lib/systemd/system/kelper.service", 0o600, ""}), "no file matches",
		},
		"missing item of a list":    {contains(api, "a", "y"), args(api, "a", "x,y"), args(api, "a", "x,yy"), "without y"},
		"forbidden item of a list":  {lacks(api, "a", "y"), args(api, "a", "x"), args(api, "a", "x,y"), "has y"},
		"number":                    {atLeast(api, "a", 30), args(api, "a", "30"), args(api, "a", "29"), "want 30 or more"},
		"enabled by default":        {isNot(api, "a", "false"), args(api, "b", ""), args(api, "a", "false"), "false"},
		"disabled by default":       {isNot(api, "a", "true"), args(api, "a", "false"), args(api, "a", "true"), "true"},
		"timeout":                   {requestTimeout, args(api, "request-timeout", "1m0s"), args(api, "request-timeout", "1h0m0s"), "1h"},
		"cipher":                    {strongCiphers(suitesOf), args(api, "s", recommendedCiphers[0]), args(api, "s", recommendedCiphers[0]+",TLS_RSA_WITH_AES_128_CBC_SHA"), "CBC"},
		"encryption provider":       {recommendedProvider, Evidence{Provider: "secretbox"}, Evidence{Provider: "identity"}, "identity"},
		"port on other addresses":   {onLoopback("10249"), Evidence{Listening: []string{"[::1]:10249", "127.0.0.1:10249"}}, Evidence{Listening: []string{"127.0.0.1:10249", "0.0.0.0:10249"}}, "open on 0.0.0.0"},
		"closed port":               {onLoopback("10249"), Evidence{Listening: []string{"127.0.0.1:10249"}}, Evidence{Listening: []string{"127.0.0.1:1"}}, "is closed"},
		"anonymous request":         {anonymousStatus(":1/", "401"), Evidence{Anonymous: map[string]string{":1/": "401"}}, Evidence{Anonymous: map[string]string{":1/": "200"}}, "200"},
		"another administrator":     {onlyDefaultAdmins, Evidence{Admins: []string{"cluster-admin Group system:masters"}}, Evidence{Admins: []string{"cluster-admin Group system:masters", "mine User me"}}, "mine User me"},
		"permission":                {packagedCannot("get secrets"), Evidence{Permissions: map[string]map[string]bool{"get secrets": {"a": false}}}, Evidence{Permissions: map[string]map[string]bool{"get secrets": {"a": false, "b": true}}}, "b is allowed to get secrets"},
		"role":                      {rolesLack("*"), Evidence{Roles: []Role{{"a", []string{"get"}}}}, Evidence{Roles: []Role{{"a", []string{"get"}}, {"b", []string{"*"}}}}, "role b"},
		"accepted pod":              {rejectsPod("root"), Evidence{Admitted: map[string]bool{compliant: true, "root": false}}, Evidence{Admitted: map[string]bool{compliant: true, "root": true}}, "is accepted"},
		"rejected compliant pod":    {rejectsPod("root"), Evidence{Admitted: map[string]bool{compliant: true, "root": false}}, Evidence{Admitted: map[string]bool{compliant: false, "root": false}}, "compliant pod is rejected"},
		"Secrets in the audit log":  {auditsRequests, Evidence{Audit: auditEvents}, Evidence{Audit: append([]Event{{"secrets", "get", "Request"}}, auditEvents...)}, "with level Request"},
		"incomplete audit log":      {auditsRequests, Evidence{Audit: auditEvents}, Evidence{Audit: auditEvents[1:]}, "does not have secrets get Metadata"},
		"disabled network policies": {enforcesNetworkPolicies, Evidence{Components: map[string]string{"network-policy": "ready"}}, Evidence{Components: map[string]string{"network-policy": "skipped"}}, "skipped"},
		"one CA for all":            {etcdHasOwnCA, args(etcdName, "trusted-ca-file", "/etcd"), Evidence{Args: map[string]map[string]string{etcdName: {"trusted-ca-file": "/ca"}, api: {"client-ca-file": "/ca"}}}, "/ca"},
	} {
		if err := c.check(c.good); err != nil {
			t.Errorf("%s: the good example fails: %v", name, err)
		}
		if err := c.check(c.bad); err == nil || !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: the bad example returns %v, want %q", name, err, c.err)
		}
	}
}

var auditEvents = []Event{{"secrets", "get", "Metadata"}, {"pods/exec", "get", "Metadata"}, {"pods", "create", "Request"}}

func suitesOf(e Evidence) []string { return strings.Split(e.Args[apiserverName]["s"], ",") }

func TestTestPodsDiffer(t *testing.T) {
	t.Parallel()
	seen := map[string]string{}
	for i, text := range strings.Split(podManifests(), "---\n")[1:] {
		name := testPods[i].name
		text = strings.Replace(text, "cis-"+name, "", 1)
		if other, ok := seen[text]; ok {
			t.Errorf("the pods %s and %s are the same", name, other)
		}
		seen[text] = name
	}
	if len(seen) != len(testPods) {
		t.Errorf("%d manifests, want %d", len(seen), len(testPods))
	}
}

func TestParseAdmitted(t *testing.T) {
	t.Parallel()
	var output strings.Builder
	for _, p := range testPods {
		output.WriteString("pod/cis-" + p.name + " created (server dry run)\n")
	}
	text := strings.Replace(output.String(), "pod/cis-root created (server dry run)",
		`Error from server (Forbidden): error when creating "STDIN": pods "cis-root" is forbidden: violates PodSecurity "restricted:latest": runAsNonRoot != true`, 1)
	list, err := parseAdmitted(text)
	if err != nil || list["root"] || !list[compliant] {
		t.Errorf("%v, %v", list, err)
	}
	if _, err := parseAdmitted("Unable to connect to the server"); err == nil {
		t.Error("no error for missing pods")
	}
}
