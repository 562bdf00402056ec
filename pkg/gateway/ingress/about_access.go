package ingress

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/nearest"
)

var (
	// controllerPrefix matches the prefixes of the annotations of ingress controllers.
	controllerPrefix = regexp.MustCompile(`(^|\.)(` +
		`ingress\.(kubernetes|k8s|cilium|pomerium)\.io|ingress\.(citrix|appscode)\.com|ingress\.bluemix\.net|` +
		`(nginx|haproxy)\.(org|com)|(nginx|traefik|haproxy)\.(kubernetes\.)?io|traefik\.containo\.us|haproxy-ingress\.github\.io|haproxy\.router\.openshift\.io|` +
		`konghq\.com|projectcontour\.io|contour\.heptio\.com|apisix\.apache\.org|zalando\.org|getambassador\.io|higress\.io|k8s\.ngrok\.com|` +
		`virtual-server\.f5\.com|(nginx|traefik)\.ingress\.io` +
		`)/$|^traefik\.$`)

	// accessKey matches the parts of keys that are about passwords, logins, client certificates, lists of addresses, and
	// objects that can contain any of these. It sees a key without its separators.
	accessKey = regexp.MustCompile(`auth|jwt|oidc|htpasswd|^satisfy|` +
		`clientca($|[^c])|clientcert|verifyclient|mtls|tlsoption|` +
		`(white|allow|black|block|deny)list|sourcerange|(allowed|denied|blocked)(users|groups|domains|ips|cidrs|source)|inboundcidr|ipfilter|iprestriction|` +
		`allowedidp|securitygroup|useprivateip|^modules$|` +
		`middleware|plugin|^(traffic)?polic(y|ies)$|access(control)?(policy|list)`)
	// otherKey matches the keys that contain such a part, but mean something else, such as the exceptions of a rate limit.
	otherKey = regexp.MustCompile(`limit(white|allow)list|authors?$`)
	// misspellable are the keys whose typing errors count, too.
	misspellable = []string{"authurl", "authtype", "authsecret", "authsignin", "authtlssecret", "routermiddlewares", "routertlsoptions"}

	// limitingValue matches the settings that limit access only with some values, as KEY=VALUE.
	limitingValue = regexp.MustCompile(`(?is)^(scheme=\s*internal\s*$|conditions[^=]*=.*source-ip)`)

	// codeKey matches the keys whose value is a configuration in the language of the controller.
	codeKey = regexp.MustCompile(`snip+[ei]t|^config(backend|frontend|server)$|^skipper(filter|predicate)$`)
	// harmlessCode matches the comments in such a configuration, and the statements that only set a header.
	harmlessCode = regexp.MustCompile(`(?m)^\s*#.*|;\s*#.*|\b(add_header|more_set_headers|proxy_set_header|(set|add)-header)\s("[^"\n]*"|'[^'\n]*'|[^;\n])*`)
	// rejectingCode matches such a configuration of nginx, HAProxy or Skipper if it can reject a request.
	rejectingCode = regexp.MustCompile(`(?is)(^|[\s;{])(allow|deny|reject|tarpit|silent-drop|return|auth(_\w+)?|satisfy|limit_except|internal|secure_link\w*|` +
		`\w+_by_lua\w*|ssl_verify_client|include)([\s;]|$)|\bif\s*\(.*\brewrite\b|\bredirect\s+location\s.*\bunless\b|(auth\w*|jwt\w*|source\w*|clientip)\(`)
	// blockingRule matches a configuration of ModSecurity with a rule of its own that rejects requests.
	blockingRule = regexp.MustCompile(`(?is)SecRuleEngine\s+On\b.*\bSecRule\s.*\b(deny|drop|block)\b`)

	// openingKey matches the keys of switches that remove protection, and denyingKey those of lists of denied clients.
	openingKey = regexp.MustCompile(`^(no|skip|disable)|disabled?$|^allowpublic`)
	denyingKey = regexp.MustCompile(`deny|denied|black|block`)

	withoutSeparators = strings.NewReplacer("-", "", "_", "", ".", "")
)

// splitName returns the prefix of an annotation with its separator, and its key in lower case. The labels of
// Traefik for Docker have no slash.
func splitName(name string) (prefix, key string) {
	end := strings.Index(name, "/")
	if end < 0 {
		end = strings.Index(name, ".")
	}
	return name[:end+1], strings.ToLower(name[end+1:])
}

// isAboutAccess reports whether an annotation belongs to an ingress controller, and is meant to decide who can use a site.
func isAboutAccess(name, value string) bool {
	prefix, key := splitName(name)
	key = withoutSeparators.Replace(key)
	isController := controllerPrefix.MatchString(prefix) || isTypoOf(prefix, 2, nginxPrefix, traefikPrefix)
	switch {
	case !isController || otherKey.MatchString(key):
		return false
	case accessKey.MatchString(key) || isTypoOf(key, 1, misspellable...) || limitingValue.MatchString(key+"="+value):
		return true
	case strings.HasPrefix(key, "modsecurity"):
		return blockingRule.MatchString(value)
	}
	return codeKey.MatchString(key) && rejectingCode.MatchString(harmlessCode.ReplaceAllString(value, ";"))
}

func isTypoOf(text string, mistakes int, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return nearest.Distance(text, word) <= mistakes })
}

// switchesOff reports whether an annotation about access says that all clients are welcome. An empty value does not,
// because a template writes it for a variable that is not set.
func switchesOff(name, value string) bool {
	_, key := splitName(name)
	value = strings.ToLower(strings.TrimSpace(value))
	if openingKey.MatchString(withoutSeparators.Replace(key)) {
		return slices.Contains([]string{"true", "on", "yes", "1"}, value)
	}
	admitsAll := slices.Contains(strings.Fields(strings.ReplaceAll(value, ",", " ")), "0.0.0.0/0") && !denyingKey.MatchString(key)
	return admitsAll || slices.Contains([]string{"false", "off", "no", "0", "none", "disabled"}, value)
}
