package objects

import (
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Address is a setting that points to a Service, which need not exist.
type Address struct {
	// Phrase says that in words. It has no other part of a URL, which can contain a password.
	Phrase string
	// Namespace and Port can be empty.
	Service, Namespace, Port string
}

var (
	// hostVariable matches the names of variables that point to another program.
	hostVariable = regexp.MustCompile(`(?i)(^PG|_)HOST(NAME)?$`)
	// serviceAddress matches the names of Services, with an optional namespace and port.
	serviceAddress = regexp.MustCompile(`^([a-z][a-z0-9_-]*)(?:\.([a-z0-9-]+)(\.svc[a-z.]*)?)?(?::(\d+))?$`)
	// assignment matches a line of a file that gives a name a value.
	assignment = regexp.MustCompile(`(?m)^[ \t]*([\w.-]+)[ \t]*[=:][ \t]*["']?([^\s"']+)["']?[ \t]*$`)
)

// maxAddresses limits the addresses from one value of a ConfigMap.
const maxAddresses = 20

// AddressIn returns the address in one of some settings, if its name or its form says that it is an address.
// The port of DB_HOST can be in DB_PORT.
func AddressIn(name string, settings map[string]string) (_ Address, found bool) {
	host, phrase := hostIn(name, settings[name])
	parts := serviceAddress.FindStringSubmatch(strings.Clone(host))
	if parts == nil {
		return Address{}, false
	}
	a := Address{Phrase: phrase, Service: parts[1], Namespace: parts[2], Port: parts[4]}
	portName := hostVariable.ReplaceAllString(name, "${1}PORT")
	if name == strings.ToLower(name) {
		portName = strings.ToLower(portName)
	}
	port, err := strconv.ParseUint(settings[portName], 10, 16)
	isOnlyHost := a.Port == "" && host == settings[name]
	if isOnlyHost && err == nil {
		a.Port = strconv.FormatUint(port, 10)
		a.Phrase += " and " + portName + " is " + a.Port
	}
	return a, true
}

// hostIn returns the host and the optional port of another program, or "".
func hostIn(name, value string) (host, phrase string) {
	if !strings.Contains(value, "://") {
		ofAccount := strings.Contains(name, "ROOT_HOST") // from where a database admits its user
		if ofAccount || !hostVariable.MatchString(name) {
			return "", ""
		}
		return value, name + " is " + value
	}
	u, err := url.Parse(strings.TrimPrefix(value, "jdbc:"))
	if err != nil || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") { // the host could be a part of a password
		return "", ""
	}
	scheme, _, _ := strings.Cut(u.Scheme, "+")
	ofStore := slices.Contains([]string{"postgres", "postgresql", "mysql", "mariadb", "redis", "mongodb", "amqp"}, scheme)
	ofOtherSite := strings.HasPrefix(scheme, "http") && u.Hostname() != "localhost" // that is often its own URL
	if !ofStore && !ofOtherSite {
		return "", ""
	}
	return u.Host, name + " points to " + u.Host
}

// addressesIn returns the addresses in a value of a ConfigMap, which is a variable or a file.
func addressesIn(key string, values map[string]string) (list []Address) {
	if a, found := AddressIn(key, values); found {
		return []Address{a}
	}
	file := values[key]
	lines := assignment.FindAllStringSubmatch(file[:min(len(file), maxSearched)], -1)
	settings := map[string]string{}
	for _, line := range lines {
		if _, isRepeated := settings[line[1]]; isRepeated { // in several sections, so its partner is unknown
			settings[line[1]] = ""
		} else {
			settings[line[1]] = line[2]
		}
	}
	for _, line := range lines {
		inLine := settings
		if settings[line[1]] == "" {
			inLine = map[string]string{line[1]: line[2]}
		}
		a, found := AddressIn(line[1], inLine)
		if found && len(list) < maxAddresses {
			list = append(list, a)
		}
	}
	return list
}
