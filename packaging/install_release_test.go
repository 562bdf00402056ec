package packaging

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// signedRelease creates a release that the key "current" has signed. Its script also trusts "next".
const signedRelease = `tool=$PWD/../scripts/public-keys
cd "$1"; from=. arch=amd64 staged='' created=''
for name in current next other; do
	openssl ecparam -name prime256v1 -genkey -noout -out $name
	openssl pkey -in $name -pubout -out $name.pub
done
default_keys=$("$tool" current next.pub | tr , ' ')
fetch() { cp "${1%.zst}" "$2"; }
zstd() { cat "$2"; }
offer() { sum kelp-amd64 >kelp-amd64.sha256; }
sign() { openssl dgst -sha256 -sign "$1" -out kelp-amd64.sig kelp-amd64; }
printf '#!/bin/sh\necho executed; echo v2 >"$2/version"\n' >kelp-amd64
offer; sign current
`

func TestSignedInstallScriptRunsOnlyVerifiedPrograms(t *testing.T) {
	t.Parallel()
	need.Programs(t, "bash", "openssl")
	const unsigned = "rm kelp-amd64.sig; "
	for name, c := range map[string]struct{ change, refusal string }{
		"signed":                {":", ""},
		"next key":              {"sign next", ""},
		"other key":             {"sign other", "not signed by a key of this script"},
		"altered":               {"echo >>kelp-amd64; offer", "not signed by a key of this script"},
		"unsigned":              {unsigned + "rm kelp", "without its signature"},
		"unsigned script":       {unsigned + "default_keys=", ""},
		"given checksum":        {unsigned + "INSTALL_KELP_SHA256=$(sum kelp-amd64)", ""},
		"checksum and key":      {unsigned + "INSTALL_KELP_SHA256=$(sum kelp-amd64) INSTALL_KELP_PUBLIC_KEY=other.pub", "without its signature"},
		"given key":             {"sign other; INSTALL_KELP_PUBLIC_KEY=other.pub", ""},
		"keys saved on Windows": {`sign other; { printf '\357\273\277'; sed 's/.*/ &\r/' next.pub other.pub; } >'my keys'; INSTALL_KELP_PUBLIC_KEY='my keys'`, ""},
		"replaced key":          {"INSTALL_KELP_PUBLIC_KEY=other.pub", "not signed by the key in other.pub"},
		"private key":           {"INSTALL_KELP_PUBLIC_KEY=current", "current is not a PEM file with a PUBLIC KEY"},
		"no openssl":            {`command() { [ "$2" != openssl ]; }`, "openssl is required"},
		"installed already":     {unsigned + "cp kelp-amd64 kelp", ""},
		"file on a new machine": {unsigned + "rm kelp; INSTALL_KELP_BIN=kelp-amd64", ""},
		"altered file":          {"rm kelp; echo >>kelp-amd64; offer; INSTALL_KELP_BIN=kelp-amd64", "not signed by a key of this script"},
		"file as an upgrade":    {unsigned + "INSTALL_KELP_BIN=kelp-amd64", "kelp-amd64.sig does not exist"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, err := runInstall(t, signedRelease+c.change+"; get_program")
			accept := c.refusal == ""
			executed := strings.Contains(out, "executed")
			if (err == nil) != accept || executed != accept || !strings.Contains(out, c.refusal) {
				t.Errorf("%v, want the refusal %q, got\n%s", err, c.refusal, out)
			}
		})
	}
}

// A build with such a key would refuse all upgrades.
func TestBuildRejectsKeysThatKelpCannotUse(t *testing.T) {
	t.Parallel()
	need.Programs(t, "bash", "openssl")
	for commands, want := range map[string]string{
		`openssl genpkey -algorithm ed25519 -out key; "$tool" key`:      "unsupported type",
		`openssl ecparam -name secp256k1 -genkey -out key; "$tool" key`: "unsupported type",
		`"$tool" current.pub`:                          "not a PEM file with a private key",
		`"$tool" current next`:                         "not a PEM file with a PUBLIC KEY",
		`sed -i 3d next.pub; "$tool" current next.pub`: "damaged key",
	} {
		if out, err := runInstall(t, signedRelease+commands); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want %q in\n%s", commands, err, want, out)
		}
	}
}

func TestInstallFindsVersionsAndChannels(t *testing.T) {
	t.Parallel()
	const page = "https://kelp.example/o/kelp/releases"
	const fetch = `fetch() { echo "$1"; printf '\357\273\277v2+kelp1\r\n' >"$2"; }; `
	for _, c := range []struct{ url, variable, want string }{
		{page + "/download/v1", "", page + "/download/v1"},
		{page + "/download/v1", "INSTALL_KELP_VERSION=v3+kelp1", page + "/download/v3%2Bkelp1"},
		{page + "/download", "INSTALL_KELP_VERSION=v3", page + "/download/v3"},
		{page + "/latest/download", "INSTALL_KELP_VERSION=v3", page + "/download/v3"},
		{page + "/download/v1", "INSTALL_KELP_CHANNEL=stable", page + "/latest/download/version\n" + page + "/download/v2%2Bkelp1"},
		{page + "/download/v1", "INSTALL_KELP_CHANNEL=beta", "install.sh: a release page has no channel beta: use stable, or set INSTALL_KELP_VERSION"},
		{page, "INSTALL_KELP_CHANNEL=beta", page + "/channels/beta\n" + page + "/v2%2Bkelp1"},
	} {
		if out, err := runInstall(t, fetch+"url="+c.url+" "+c.variable+`; choose_source; echo "$from"`); out != c.want+"\n" {
			t.Errorf("%s with %s: %v, got\n%swant\n%s", c.url, c.variable, err, out, c.want)
		}
	}
}
