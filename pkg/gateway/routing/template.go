package routing

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Variables are the names that a Template can contain, besides http_NAME for headers and digits for
// groups. They have the same meaning as in nginx.
var Variables = []string{
	"args", "escaped_request_uri", "host", "http_host", "is_args", "remote_addr", "request_id", "request_method", "request_uri", "scheme", "server_port", "uri",
}

// aliases are other names of variables in nginx and ingress-nginx.
var aliases = map[string]string{
	"best_http_host": "http_host", "server_name": "host", "pass_access_scheme": "scheme", "pass_port": "server_port", "pass_server_port": "server_port",
	"query_string": "args", "req_id": "request_id", "the_real_ip": "remote_addr", "document_uri": "uri",
	"proxy_add_x_forwarded_for": "http_x_forwarded_for", "full_x_forwarded_for": "http_x_forwarded_for",
}

var variable = regexp.MustCompile(`\$(\{\w+\}|[0-9]|\w+)?`)

// ParseTemplate converts a text of nginx. It fails for variables that the gateway does not have.
func ParseTemplate(text string) (Template, error) {
	var err error
	converted := variable.ReplaceAllStringFunc(text, func(found string) string {
		name := strings.Trim(found, "${}")
		if alias, ok := aliases[name]; ok {
			name = alias
		}
		switch {
		case name == "":
			return "$$"
		case len(name) == 1 && name[0] <= '9', strings.HasPrefix(name, "http_"), slices.Contains(Variables, name):
		default:
			err = fmt.Errorf("the variable %s is not supported", found)
		}
		return "${" + name + "}"
	})
	return Template(converted), err
}

// Literal returns a Template without variables.
func Literal(text string) Template { return Template(strings.ReplaceAll(text, "$", "$$")) }

// Expand replaces the variables with their values.
func (t Template) Expand(value func(name string) string) string {
	return os.Expand(string(t), func(name string) string {
		if name == "$" {
			return name
		}
		return value(name)
	})
}
