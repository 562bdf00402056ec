package ingress

import (
	"regexp"
	"strings"
)

// harmless lists annotations that kelp does not read, with the values that make no difference to clients
// and backends. Both are regular expressions. Other values are reported.
var harmless = map[string]string{
	// Buffers, logs and traces.
	nginxPrefix + `(proxy-(buffer.*|busy-buffers-size|request-buffering|max-temp-file-size)|client-body-buffer-size)`: `.*`,
	nginxPrefix + `(enable-(access|rewrite)-log|http2-push-preload|auth-keepalive.*)`:                                 `.*`,
	traefikPrefix + `router\.observability\..*`:                                                                       `.*`,
	// ingress-nginx has dropped session-cookie-hash, and kelp has no canaries.
	nginxPrefix + `(session-cookie-hash|affinity-canary-behavior)`: `.*`,
	// ingress-nginx has never read these, and WebSockets always work.
	nginxPrefix + `(websocket-services|enable-websockets?|upgrade)`: `.*`,
	// Features that are turned off.
	nginxPrefix + `(enable-(global-auth|opentelemetry|opentracing|modsecurity|owasp-core-rules)|service-upstream|session-cookie-conditional-samesite-none)`: `false`,
	nginxPrefix + `(proxy-cookie-(domain|path)|proxy-redirect-(from|to))`:                                                                                   `off`,
	// What the gateway always does.
	nginxPrefix + `(preserve-trailing-slash|session-cookie-change-on-failure|auth-always-set-cookie)`: `true`,
	nginxPrefix + `proxy-http-version`:      `1\.1`,
	nginxPrefix + `proxy-next-upstream`:     `error( timeout)?`,
	nginxPrefix + `proxy-ssl-server-name`:   `on`,
	nginxPrefix + `connection-proxy-header`: `keep-alive`,
	nginxPrefix + `load-balance`:            `ewma`,
	nginxPrefix + `affinity-mode`:           `persistent`,
	nginxPrefix + `satisfy`:                 `all`,
}

var harmlessPattern = func() *regexp.Regexp {
	var all []string
	for name, value := range harmless {
		all = append(all, name+"="+value)
	}
	return regexp.MustCompile(`^(?s:` + strings.Join(all, "|") + `)$`)
}()

func isHarmless(name, value string) bool {
	return harmlessPattern.MatchString(name + "=" + strings.ToLower(strings.TrimSpace(value)))
}
