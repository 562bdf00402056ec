package config

import (
	"regexp"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

var (
	// secretName matches the name of a variable or an argument whose value is probably a secret.
	secretName = regexp.MustCompile(`(?i)(token|secret|passw(or)?d|key|credentials|vpn[_-]auth)$`)
	// secretKey matches a key that may be that of a secret setting, also if it is misspelled or commented out.
	secretKey = regexp.MustCompile(`(?i)(tok\w*|secret\w*|passw\w*|key|endpoint|webhook|heartbeat)["']?\s*[:=]`)
	// credentialsKey matches the keys for credentials in registries.yaml.
	credentialsKey = regexp.MustCompile(`(?i)\b(auths?|password|\w*token)["']?\s*:`)
	// opaqueWord matches a word that may be a generated secret, or a URL that contains one.
	opaqueWord = regexp.MustCompile(`[A-Za-z0-9+]{16}|.{64}|@|://.*[/?].`)
)

// SettingsContainSecret reports whether a configuration file contains a secret, also one that a later source
// overrides.
func SettingsContainSecret(data []byte) bool {
	text := string(textfile.Decode(data))
	cfg, origins := Default(), Origins{}
	if err := decode("", data, &cfg, origins); err != nil && secretKey.MatchString(text) {
		return true
	}
	for _, f := range fields {
		if f.Secret && !f.value(&cfg).IsZero() {
			return true
		}
		for _, value := range f.plain(cfg) {
			if name, _, isArgument := strings.Cut(value, "="); f.Commas && isArgument && secretName.MatchString(name) {
				return true
			}
		}
	}
	return origins[k3sPrefix+"vpn-auth"].K3s != "" || looksSecret(text)
}

// VariablesContainSecret reports whether an environment file contains a secret.
func VariablesContainSecret(data []byte) bool {
	text := string(textfile.Decode(data))
	for _, pair := range ServiceOptions(text, "").Env {
		name, value, _ := strings.Cut(pair, "=")
		name = strings.Trim(name, "# \t")
		_, isSetting := find(func(f Field) bool { return f.Secret && (f.Env == name || f.Flag == k3sVariables[name]) })
		if value != "" && (isSetting || secretName.MatchString(name)) {
			return true
		}
	}
	return looksSecret(text)
}

// RegistriesContainSecret reports whether a registries.yaml contains credentials.
func RegistriesContainSecret(data []byte) bool {
	text := string(textfile.Decode(data))
	return credentialsKey.MatchString(text) || looksSecret(text)
}

// looksSecret reports whether a text contains a join token, a private key or a URL with a password.
func looksSecret(text string) bool { return printable.Redact(text) != text }

// MayBeSecret reports whether a word of a command line must not be printed. Before contains the last flag
// in front of the word, and the value of that flag.
func MayBeSecret(before []string, word string) bool {
	for _, earlier := range before {
		name, _, _ := strings.Cut(strings.TrimLeft(earlier, "-"), "=")
		f, _ := FieldByFlag(name)
		if f.Secret || secretName.MatchString(name) || secretName.MatchString(strings.TrimRight(earlier, "=")) {
			return true
		}
	}
	return secretKey.MatchString(word) || opaqueWord.MatchString(word) || looksSecret(word)
}
