package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// fakeKelp prints the output of kelp that install.sh reads.
const fakeKelp = `#!/bin/sh
case $1 in
config) printf 'node.name one\napi.advertiseAddress 2001:db8::1\napi.httpsPort 6443\nkubeconfig.path /etc/kelp/kubeconfig.yaml\n' ;;
token) echo kelp1.secret ;;
esac
`

// textTools are the programs besides sh and coreutils that the tested functions of the scripts use.
var textTools = []string{"awk", "find", "grep", "gzip", "sed"}

// runInstall runs shell commands with the functions of install.sh and a fake kelp.
func runInstall(t *testing.T, commands string) (string, error) {
	t.Helper()
	need.Programs(t, textTools...)
	script, err := os.ReadFile("../install.sh") // so that go test notices changes
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"kelp": fakeKelp, "functions": strings.TrimSuffix(string(script), "main \"$@\"\n")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-euc", `. "$1/functions"; bin=$1 work=$1 PATH=$1:$PATH; `+commands, "sh", dir).CombinedOutput()
	return string(out), err
}

func TestInstallPrintsJoinCommandsWithoutToken(t *testing.T) {
	t.Parallel()
	const want = `kelp v1 is ready: server one
List all pods:    kelp kubectl get pods -A           # as root
Use your laptop:  kelp kubeconfig >kelp.yaml         # prints a kubeconfig for other machines
Add a worker:     kelp token create                  # prints the TOKEN for the command below
                  curl -sfL https://kelp.example/install.sh | KELP_URL=https://[2001:db8::1]:6443 KELP_TOKEN=TOKEN sh -s - agent
Add a server:     kelp token create --role=server
                  curl -sfL https://kelp.example/install.sh | KELP_URL=https://[2001:db8::1]:6443 KELP_TOKEN=TOKEN sh -s - server
`
	if got, err := runInstall(t, "default_url=https://kelp.example url=$default_url first=yes role=server version=v1; print_next_steps"); err != nil || got != want {
		t.Errorf("%v, got\n%s\nwant\n%s", err, got, want)
	}
}

func TestInstallShowsWarningsAndEndsRefusalWithCommand(t *testing.T) {
	t.Parallel()
	const check = `runs() { false; }; kelp=fake service=kelp role=server changing=no complete=yes staged=""; trap clean_up EXIT; check_host`
	for fake, want := range map[string]string{
		"echo good disk; echo warning ufw":                   "warning ufw\n",
		"echo error nft; echo Run as root: apk add x; false": "error nft\ninstall.sh: kelp cannot run on this machine yet\nRun as root: apk add x\n",
	} {
		if got, err := runInstall(t, "fake() { "+fake+"; }; "+check); got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestInstallSyncsNoUnrelatedFileSystem(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]string{
		"sync (GNU coreutils) 9.1":       "sync kelp\n",
		"sync (uutils coreutils) 0.12.0": "sync -f kelp\n",
	} {
		fake := `sync() { if [ "$*" = --version ]; then echo "` + version + `"; else echo sync "$@"; fi; }; `
		if got, err := runInstall(t, fake+"flush kelp"); err != nil || got != want {
			t.Errorf("with %s, install.sh runs %q, %v; want %q", version, got, err, want)
		}
	}
}

func TestInstallOverPlainHTTPRequiresChecksumOrKey(t *testing.T) {
	t.Parallel()
	for settings, allowed := range map[string]bool{
		"default_url='' url=http://192.0.2.1":                               false,
		"default_url=https://kelp.example url=http://192.0.2.1":             false,
		"default_url='' url=http://192.0.2.1 INSTALL_KELP_SHA256=0a":        true,
		"default_url='' url=http://192.0.2.1 INSTALL_KELP_PUBLIC_KEY=k.pub": true,
		"default_url='' url=https://192.0.2.1":                              true,
		"default_url=http://192.0.2.1 url=$default_url":                     true, // the script was served there, too
	} {
		out, err := runInstall(t, settings+"; choose_source")
		if (err == nil) != allowed || !allowed && !strings.Contains(out, "is plain HTTP") {
			t.Errorf("%s: %v, %s", settings, err, out)
		}
	}
}

// install.sh downloads the smallest file that the machine can unpack, and verifies what is in it.
func TestInstallUnpacksPrograms(t *testing.T) {
	t.Parallel()
	// The functions stand for a web server and for the command zstd.
	const run = `cd "$1"; from=. arch=amd64 staged='' created=''
printf '#!/bin/sh\necho v2 >"$2/version"\n' >new
sum new >kelp-amd64.sha256; gzip -c new >kelp-amd64.gz; { echo zstd; cat new; } >kelp-amd64.zst
fetch() { printf '%s ' "${1##*/}"; cp "$1" "$2"; }
zstd() { [ "$1" = -dqc ]; tail -n +2 "$2"; }
`
	const check = `; get_program; wait; cmp new .kelp.new; [ ! -e .kelp.new.gz ]; [ ! -e .kelp.new.zst ]; echo "$version"`
	for name, c := range map[string]struct{ settings, want string }{
		"zstd":             {":", "kelp-amd64.sha256 kelp-amd64.zst v2\n"},
		"gzip":             {"command() { return 1; }", "kelp-amd64.sha256 kelp-amd64.gz v2\n"},
		"own file":         {"INSTALL_KELP_BIN=./kelp-amd64.gz", "v2\n"},
		"without checksum": {"INSTALL_KELP_BIN=./kelp-amd64.zst; rm kelp-amd64.sha256", "v2\n"},
		"not compressed":   {"INSTALL_KELP_BIN=./new", "v2\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if out, err := runInstall(t, run+c.settings+check); err != nil || out != c.want {
				t.Errorf("%v, got\n%s\nwant\n%s", err, out, c.want)
			}
		})
	}
	for want, damage := range map[string]string{
		"is damaged":      "echo >>new; gzip -c new >kelp-amd64.gz",
		"cannot unpack":   "echo nothing >kelp-amd64.gz",
		"does not run on": "echo nothing >new; sum new >kelp-amd64.sha256; gzip -c new >kelp-amd64.gz",
	} {
		if out, err := runInstall(t, run+"command() { return 1; }; "+damage+check); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, %s", want, err, out)
		}
	}
}

// install.sh takes the proxy over for the service, and keeps the other variables there.
func TestInstallWritesProxyForTheService(t *testing.T) {
	t.Parallel()
	const run = `umask 022; mkdir "$1/etc"; environment=$1/etc/kelp.env staged='' created=''; `
	for name, c := range map[string]struct{ before, variables, want string }{
		"no proxy":       {"A=1\n", "KELP_TOKEN=t", "A=1\n"},
		"only NO_PROXY":  {"HTTPS_PROXY=http://old\n", "NO_PROXY=localhost", "HTTPS_PROXY=http://old\n"},
		"both spellings": {"", "HTTPS_PROXY='http://me:a$b@192.0.2.9:3128' no_proxy=10.0.0.0/8,.example", "HTTPS_PROXY='http://me:a$b@192.0.2.9:3128'\nno_proxy='10.0.0.0/8,.example'\n"},
		"for pulls":      {"CONTAINERD_NO_PROXY=old\nHTTP_PROXY=http://a\n", "CONTAINERD_HTTP_PROXY=http://b", "CONTAINERD_HTTP_PROXY='http://b'\nHTTP_PROXY=http://a\n"},
		"not for pulls":  {"CONTAINERD_HTTP_PROXY=http://b\n", "HTTP_PROXY=http://a", "CONTAINERD_HTTP_PROXY=http://b\nHTTP_PROXY='http://a'\n"},
		"another proxy":  {"A=1\nHTTP_PROXY=http://old\nNO_PROXY=old\nB=2\n", "HTTP_PROXY=http://new", "A=1\nB=2\nHTTP_PROXY='http://new'\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, err := runInstall(t, run+`unset https_proxy http_proxy no_proxy HTTPS_PROXY HTTP_PROXY NO_PROXY
printf '`+c.before+`' >$environment; export `+c.variables+`; stage_proxy
file=$environment; [ -z "$staged" ] || { file=$(next $environment); [ "$(stat -c %a "$file")" = 600 ]; }
sort "$file"`)
			if err != nil || out != c.want {
				t.Errorf("%v, got\n%s\nwant\n%s", err, out, c.want)
			}
		})
	}
	if out, err := runInstall(t, run+`export HTTPS_PROXY="http://a'b"; stage_proxy`); err == nil || !strings.Contains(out, "replace it with %27") {
		t.Errorf("a quote: %v, %s", err, out)
	}
}

func TestInstallDoesNotReplaceAnEnvironmentThatItCannotRead(t *testing.T) {
	t.Parallel()
	out, err := runInstall(t, `environment=$1/kelp.env staged='' created=''; mkdir $environment; export HTTP_PROXY=http://new; stage_proxy`)
	if err == nil || !strings.Contains(out, "cannot read") {
		t.Errorf("%v, %s", err, out)
	}
}

func TestInstallReadsVariablesOfK3s(t *testing.T) {
	t.Parallel()
	const before = "export K3S_URL=https://a:6443 K3S_TOKEN=\"it's secret\" K3S_NODE_NAME=one INSTALL_K3S_EXEC='server --cluster-init' INSTALL_K3S_SKIP_START=true INSTALL_K3S_VERSION=v1.30.0+k3s1 KELP_URL=https://b:6443; "
	out, err := runInstall(t, before+`read_k3s; echo "$KELP_URL|$KELP_TOKEN|$INSTALL_KELP_EXEC|$INSTALL_KELP_SKIP_START|$K3S_NODE_NAME|${K3S_TOKEN:-}"`)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	if want := "https://b:6443|it's secret|server --cluster-init|true|one|"; err != nil || lines[len(lines)-1] != want {
		t.Errorf("%v, got\n%s\nwant %s", err, out, want)
	}
	for _, want := range []string{"K3S_TOKEN: read as KELP_TOKEN", "INSTALL_K3S_VERSION: ignored"} {
		if !strings.Contains(out, want) {
			t.Errorf("no notice %q in\n%s", want, out)
		}
	}
	if strings.Count(out, "secret") != 1 {
		t.Errorf("the token is printed:\n%s", out)
	}
}

func TestInstallRejectsVariablesThatItWouldIgnore(t *testing.T) {
	t.Parallel()
	for variables, want := range map[string]string{
		"INSTALL_KELP_SKIP_START=Yes":   "true",
		"INSTALL_KELP_SKIP_START=0":     "false",
		"INSTALL_KELP_SKIP_START=later": "is not true or false",
		"INSTALL_KELP_VERSOIN=v1":       "unknown variable INSTALL_KELP_VERSOIN",
		"INSTALL_KELP_TIMEOUT=5m":       "is not a number of seconds",
		"KELP_URL= KELP_TOKEN=t":        "KELP_URL is empty",
		"K3S_URL= K3S_TOKEN=t":          "KELP_URL is empty",
	} {
		out, err := runInstall(t, "export "+variables+`; read_k3s 2>/dev/null; check_variables; echo "$INSTALL_KELP_SKIP_START"`)
		if valid := want == "true" || want == "false"; valid != (err == nil) || !strings.Contains(out, want) {
			t.Errorf("%s: %v, %s", variables, err, out)
		}
	}
}

func TestInstallChoosesAndKeepsItsDirectory(t *testing.T) {
	t.Parallel()
	const run = `dir=$1 service=kelp bin=/usr/local/bin; service_file() { echo "$dir/unit"; }; `
	const installed = `echo "ExecStart=$dir/kelp server" >"$dir/unit"; `
	for name, c := range map[string]struct{ before, want string }{
		"default":           {"read_only() { false; }", "/usr/local/bin\n"},
		"read-only":         {"read_only() { true; }", "/opt/bin\n"},
		"chosen":            {"INSTALL_KELP_BIN_DIR=/srv/bin/", "/srv/bin\n"},
		"relative":          {"INSTALL_KELP_BIN_DIR=bin", "is not an absolute path"},
		"installed":         {installed + ":", "DIR\n"},
		"with OpenRC":       {`echo "command=$dir/kelp" >"$dir/unit"`, "DIR\n"},
		"another directory": {installed + "INSTALL_KELP_BIN_DIR=/srv/bin", "not in /srv/bin"},
	} {
		if out, _ := runInstall(t, run+c.before+`; choose_bin; echo "$bin" | sed "s#$dir#DIR#"`); !strings.Contains(out, c.want) {
			t.Errorf("%s: got %s, want %s", name, out, c.want)
		}
	}
}

func TestInstallDoesNotRestoreRemovedToken(t *testing.T) {
	t.Parallel()
	const stage = `given=yes role=server kelp=true settings=$work/old token_file=$work/stored; touch $token_file $work/given
stage() { :; }; installed() { test -e $settings; }; `
	for before, want := range map[string]string{":": "set\n", "echo tokenFile: x >$settings": "set\n", "touch $settings": "\n"} {
		if got, err := runInstall(t, stage+before+"; stage_settings; echo ${KELP_TOKEN_FILE:+set}"); got != want {
			t.Errorf("%s: got %q, %v; want %q", before, got, err, want)
		}
	}
}

func TestInstallDoesNotPrintAWordAfterTheToken(t *testing.T) {
	t.Parallel()
	const main = `become_root() { echo "accepted $*"; exit; }; main `
	for line, want := range map[string]string{
		"--disable a --token b canary": "unexpected argument after --token",
		"--token= canary":              "unexpected argument after --token",
		"--token canary server":        "accepted server\n",
		"server -t=canary --debug":     "accepted server --debug\n",
		"server --token canary":        "accepted server\n",
	} {
		got, err := runInstall(t, main+line)
		if !strings.Contains(got, want) || strings.Contains(got, "canary") || (err == nil) != strings.HasPrefix(want, "accepted") {
			t.Errorf("%s: got %q and %v, want %q", line, got, err, want)
		}
	}
}
