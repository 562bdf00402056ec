package advice

import (
	"regexp"
	"slices"
	"strings"
)

// kind matches a program with the words that select what it does. Names of programs that are also
// English words count only with an option or a path.
var kind = regexp.MustCompile(`(?:^|\s)(` + strings.Join([]string{
	`kelp kubectl(?: -n \S+)? (?:(?:annotate|delete|edit|label|patch) [a-z]+|[a-z]+)`,
	`kelp (?:addon|alert|certificate|config|crictl|ctr|etcd|image|ingress|node|secrets-encrypt|snapshot|token|volume) [a-z-]+`,
	`kelp (?:server --[a-z-]+|server|agent|args|check|doctor|kubeconfig|logs|pod-logs|status|upgrade)`,
	`(?:apt-get|systemctl|rc-service|ip) [a-z][a-z-]*`,
	`df|dig|dmesg|du|findmnt|iostat|journalctl|ls|mkdir|modprobe|mv|nc|ping|ps|rm|ss|timedatectl|touch|vmstat|^top|echo`,
	`(?:cat|chmod|cp|curl|free|iptables|mount|nft|openssl|sysctl) [-/]+`,
}, "|") + `)\b`)

var (
	namespace = regexp.MustCompile(` -n \S+`)
	machine   = regexp.MustCompile(`(?:^|\s)on ([^:]+): `)
	prose     = regexp.MustCompile(`, [a-z]+ .*| (on a|on another|before|shows|prints) .*`)
)

// Kinds returns the kinds of the commands in a text, such as "kelp kubectl delete pod" or "df".
func Kinds(text string) (kinds []string) {
	for _, m := range kind.FindAllStringSubmatch(text, -1) {
		kinds = append(kinds, namespace.ReplaceAllString(m[1], ""))
	}
	return kinds
}

// Script returns what a user would paste of a suggestion, or "", and the machine that it names.
func Script(suggestion string) (script, on string) {
	at := kind.FindStringSubmatchIndex(suggestion)
	if at == nil {
		return "", ""
	}
	if m := machine.FindStringSubmatch(suggestion[:at[2]]); m != nil {
		on = m[1]
	}
	return prose.ReplaceAllString(suggestion[at[2]:], ""), on
}

var reading = regexp.MustCompile(`^(kelp kubectl (get|describe|logs|top)|kelp \S+ (list|members|info)|kelp (check|doctor|logs|pod-logs|status)|` +
	`df|findmnt|ip address|ip route|journalctl|ls|ps|timedatectl|top|vmstat)$`)

// OnlyReads reports whether a script changes nothing, and ends by itself.
func OnlyReads(script string) bool {
	return script != "" && !slices.ContainsFunc(Kinds(script), func(k string) bool { return !reading.MatchString(k) })
}
