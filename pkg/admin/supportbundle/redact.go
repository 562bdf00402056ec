package supportbundle

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/backup/s3keys"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// redacted replaces a secret.
const redacted = printable.Redacted

// Limits for the length of known secrets, in bytes. Shorter ones match normal words, longer ones
// are neither passwords nor keys.
const (
	minSecret = 6
	maxSecret = 64 << 10
)

// redactor replaces known secrets, and text that looks like a secret.
type redactor struct{ known *strings.Replacer }

// newRedactor returns a redactor that replaces these secrets in all common encodings.
func newRedactor(secrets []string) redactor {
	forms := map[string]bool{}
	add := func(text string) {
		if len(text) >= minSecret {
			forms[text] = true
		}
	}
	for _, secret := range secrets {
		if len(secret) > maxSecret {
			continue
		}
		add(base64.StdEncoding.EncodeToString([]byte(secret)))
		if !utf8.ValidString(secret) {
			continue
		}
		add(secret)
		add(printable.Text(secret))
		add(printable.Line(secret))
		add(url.QueryEscape(secret))
		for _, html := range []bool{true, false} {
			add(quoted(secret, html))
		}
		add(strings.TrimSpace(secret))
		if lines := strings.Split(secret, "\n"); len(lines) > 1 {
			for _, line := range lines {
				if len(line) >= 2*minSecret { // logs may contain single lines
					add(strings.TrimSpace(line))
				}
			}
		}
	}
	var pairs []string
	// The longest first: of two matches at one position, the replacer uses the first.
	sorted := slices.SortedFunc(maps.Keys(forms), func(a, b string) int { return len(b) - len(a) })
	for _, form := range sorted {
		pairs = append(pairs, form, redacted)
	}
	return redactor{strings.NewReplacer(pairs...)}
}

// quoted returns a text as a JSON string without the quotes, optionally escaped for HTML.
func quoted(text string, html bool) string {
	var out strings.Builder
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(html)
	_ = enc.Encode(text) // cannot fail for a string
	text = strings.TrimSpace(out.String())
	return text[1 : len(text)-1]
}

// assignment matches a value whose name suggests a secret: password=…, "token": "…".
var assignment = regexp.MustCompile(`(?i)([a-z0-9_.-]*(?:passw|passphrase|secret|token|api[_-]?key|access[_-]?key|private[_-]?key|credential)[a-z0-9_.-]*)(\\?["']?[ \t]*[:=][ \t]*)("(?:[^"\\]|\\.)*"|'[^']*'|[^\s"',;&}]+)`)

// harmless are suffixes of names whose values are not secret.
var harmless = []string{"file", "path", "dir", "name", "namespace", "ref", "ttl", "seconds", "version"}

// redact returns a text without secrets.
func (r redactor) redact(text string) string {
	if r.known != nil {
		text = r.known.Replace(text)
	}
	return assignment.ReplaceAllStringFunc(printable.Redact(text), func(match string) string {
		m := assignment.FindStringSubmatch(match)
		key, value := strings.ToLower(m[1]), strings.Trim(m[3], `"'`)
		if slices.ContainsFunc(harmless, func(end string) bool { return strings.HasSuffix(key, end) }) ||
			slices.Contains([]string{"", "true", "false", "null", "{", "[", "{}", "[]", "0", "1"}, value) {
			return match
		}
		if quote := m[3][:1]; quote == `"` || quote == "'" {
			return m[1] + m[2] + quote + redacted + quote
		}
		return m[1] + m[2] + redacted
	})
}

var (
	// secretLines matches lines of configuration files that contain a secret.
	secretLines = regexp.MustCompile(`(?im)^[ \t-]*"?(?:password|auth|token|identity_?token|secret|aws_secret_access_key|aws_access_key_id|aws_session_token)"?[ \t]*[:=][ \t]*["']?([^\s"'#]+)`)
	userinfo    = regexp.MustCompile(`://([^/\s@]+)@|^[^\s/@]*:([^\s@]+)@`)
)

// localSecrets returns the secrets in files and settings of this machine: tokens, URLs of alerts, and
// credentials of an external datastore, of registries and of S3.
func localSecrets(cfg config.Config) []string {
	p := cfg.Paths()
	secrets := []string{cfg.Token}
	for _, file := range []string{p.TokenFile, p.AgentTokenFile, cfg.TokenFile} {
		if text, err := os.ReadFile(file); err == nil {
			secrets = append(secrets, strings.TrimSpace(string(text)))
		}
	}
	for _, token := range slices.Clone(secrets) { // the secret part of a token, too
		if parts := strings.SplitN(token, ".", 5); len(parts) == 5 {
			secrets = append(secrets, parts[4])
		}
	}
	for _, file := range []string{p.Encryption, cfg.Containerd.Registries, cfg.S3.CredentialsFile} {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		for _, m := range secretLines.FindAllStringSubmatch(string(text), -1) {
			secrets = append(secrets, m[1])
			if plain, err := base64.StdEncoding.DecodeString(m[1]); err == nil { // user:password
				_, password, _ := strings.Cut(string(plain), ":")
				secrets = append(secrets, password)
			}
		}
	}
	if keys, err := s3keys.Read(cfg.S3.CredentialsFile); err == nil {
		secrets = append(secrets, keys.Secret, keys.Session)
	}
	for _, from := range []string{cfg.Datastore.Endpoint, cfg.S3.Proxy} {
		for _, m := range userinfo.FindAllStringSubmatch(from, -1) {
			_, password, _ := strings.Cut(m[1]+m[2], ":")
			plain, _ := url.QueryUnescape(password)
			secrets = append(secrets, m[1], password, plain)
		}
	}
	shared := settings.Alerts(cfg)
	return append(secrets, cfg.Alerts.Webhook, cfg.Alerts.Heartbeat, shared.Webhook, shared.Heartbeat)
}

// secretValues returns the values of all Secrets in the cluster.
func secretValues(ctx context.Context, client objects.Client) ([]string, error) {
	var values []string
	opts := metav1.ListOptions{Limit: objects.PageSize}
	for {
		list, err := client.Kube.CoreV1().Secrets("").List(ctx, opts)
		if err != nil {
			return nil, err
		}
		values = append(values, valuesOf(list.Items)...)
		if opts.Continue = list.Continue; opts.Continue == "" {
			return values, nil
		}
	}
}

// valuesOf returns the values of Secrets, without common words such as roles and names of
// namespaces.
func valuesOf(list []corev1.Secret) []string {
	words := map[string]bool{"server": true, "agent": true, "default": true}
	for _, s := range list {
		words[s.Namespace] = true
	}
	var values []string
	for _, s := range list {
		for _, v := range s.Data {
			if !words[string(v)] {
				values = append(values, string(v))
			}
		}
	}
	return values
}
