package userdata

import (
	_ "embed" // for go:embed
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
)

//go:embed join.sh
var script string

// dir has the files of the user data on the new machine, until it has joined. It is on a disk, because
// cloud-init can reboot before it runs commands.
const dir = "/var/lib/kelp-join"

// Options describe how a machine installs kelp and joins.
type Options struct {
	// Server is the address of the API server, host:port, and CA its CA, PEM.
	Server, CA string
	// InstallURL is a directory made with make dist. If it is empty, the machine installs from the server.
	InstallURL string
	// Flags are flags of kelp agent or kelp server. Their values can contain Jinja expressions, which
	// cloud-init replaces with data of the instance.
	Flags []string
}

// Validate returns an error if InstallURL or a flag cannot work.
func (o Options) Validate() error {
	if o.InstallURL != "" {
		if u, err := url.Parse(o.InstallURL); err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || !printable(o.InstallURL) {
			return errors.New("--install-url must start with https:// and contain no password")
		}
	}
	for _, flag := range o.Flags {
		name, _, hasValue := strings.Cut(flag, "=")
		f, known := config.FieldByFlag(strings.TrimPrefix(name, "--"))
		switch {
		case !strings.HasPrefix(name, "--") || known && !hasValue && f.Kind != config.KindBool:
			return errors.New("write each flag for the machine as --NAME=VALUE, after --")
		case !known:
			return fmt.Errorf("%.40q is not a setting: kelp agent --help lists them", name)
		case f.Path == "server" || f.Path == "token" || f.Path == "tokenFile":
			return fmt.Errorf("%s cannot be set for the machine: the user data sets it", name)
		case f.Secret:
			return fmt.Errorf("%s is a secret and must not be on a command line: write it to a file in /etc/kelp/config.yaml.d on the machine", name)
		case !printable(flag):
			return fmt.Errorf("%s contains a control character", name)
		}
	}
	return nil
}

func printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// CloudConfig returns the user data. The token is in a file, and never on a command line.
func (o Options) CloudConfig(t token.Token) string {
	var b strings.Builder
	if slices.ContainsFunc(o.Flags, func(flag string) bool { return strings.Contains(flag, "{{") }) {
		b.WriteString("## template: jinja\n")
	}
	b.WriteString("#cloud-config\n# Installs kelp and joins a cluster. It contains a join token: keep it secret.\nwrite_files:\n")
	file := func(name, content string) {
		fmt.Fprintf(&b, "  - path: %s/%s\n    permissions: \"0600\"\n    content: |\n", dir, name)
		for line := range strings.SplitSeq(strings.TrimSpace(content), "\n") {
			b.WriteString(strings.TrimRight("      "+line, " ") + "\n")
		}
	}
	file("token", t.Text())
	from := strings.TrimSuffix(o.InstallURL, "/")
	if from == "" {
		from = "-"
		file("ca.crt", o.CA)
	}
	file("join.sh", script)
	// cloud-init passes the items of a list as they are, without a shell's expansions.
	b.WriteString("runcmd:\n  - - sh\n")
	for _, argument := range slices.Concat([]string{dir + "/join.sh", "https://" + o.Server, from, string(t.Role)}, o.Flags) {
		fmt.Fprintf(&b, "    - %s\n", quote(argument))
	}
	return b.String()
}

// quote returns a YAML string. Jinja expressions stay as they are: cloud-init replaces them before it
// parses YAML, and Jinja rejects escaped quotes.
func quote(argument string) string {
	unescape := strings.NewReplacer(`\"`, `"`, `\\`, `\`)
	return regexp.MustCompile(`\{\{.*?\}\}`).ReplaceAllStringFunc(strconv.Quote(argument), unescape.Replace)
}
