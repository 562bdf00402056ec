package cis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
)

type kubeletConfiguration = kubeletv1beta1.KubeletConfiguration

func kubelet() []Control {
	const renews = "kelp renews the certificates of the kubelet while it runs"
	return []Control{
		{"4.2.1", "Anonymous requests are rejected", Passes, "", all(rejectsAnonymous, kubeletHas("authentication.anonymous", func(k kubeletConfiguration) bool {
			return k.Authentication.Anonymous.Enabled != nil && !*k.Authentication.Anonymous.Enabled
		}))},
		{"4.2.2", "The authorization mode is not AlwaysAllow", Passes, "the kubelet asks the API server", kubeletHas("authorization.mode", func(k kubeletConfiguration) bool {
			return k.Authorization.Mode == kubeletv1beta1.KubeletAuthorizationModeWebhook
		})},
		{"4.2.3", "Client certificates are verified with a CA", Passes, "", kubeletHas("authentication.x509.clientCAFile", func(k kubeletConfiguration) bool { return k.Authentication.X509.ClientCAFile != "" })},
		{"4.2.4", "The read-only port is disabled", Passes, "", all(anonymousStatus(":10255/pods", noResponse), kubeletHas("readOnlyPort", func(k kubeletConfiguration) bool { return k.ReadOnlyPort == 0 }))},
		{"4.2.5", "Idle streaming connections are closed", Passes, "after four hours", kubeletHas("streamingConnectionIdleTimeout", func(k kubeletConfiguration) bool {
			return k.StreamingConnectionIdleTimeout.Duration > 0 && k.StreamingConnectionIdleTimeout.Duration <= 4*time.Hour
		})},
		{"4.2.6", "The kubelet manages its iptables chains", Passes, "", kubeletHas("makeIPTablesUtilChains", func(k kubeletConfiguration) bool {
			return k.MakeIPTablesUtilChains == nil || *k.MakeIPTablesUtilChains
		})},
		{"4.2.7", "The host name is not overridden", NotApplicable, "kelp sets the name that is [registered for the machine](cluster.md#how-a-machine-joins) and in its certificate", nil},
		{"4.2.8", "The kubelet records enough events", Passes, "50 per second, the default of Kubernetes", kubeletHas("eventRecordQPS", func(k kubeletConfiguration) bool {
			return k.EventRecordQPS != nil && *k.EventRecordQPS > 0
		})},
		{"4.2.9", "The kubelet has a serving certificate", Passes, "", kubeletHas("tlsCertFile", func(k kubeletConfiguration) bool {
			return k.TLSCertFile != "" && k.TLSPrivateKeyFile != ""
		})},
		{"4.2.10", "The kubelet rotates its client certificate", NotApplicable, renews, nil},
		{"4.2.11", "The kubelet rotates its serving certificate", NotApplicable, renews, nil},
		{"4.2.12", "TLS uses only strong ciphers", Passes, "", strongCiphers(func(e Evidence) []string { return e.Kubelet.TLSCipherSuites })},
		{"4.2.13", "The number of processes per pod is limited", Passes, "half of the machine's limit; 4096 with the profile", kubeletHas("podPidsLimit", func(k kubeletConfiguration) bool { return k.PodPidsLimit != nil && *k.PodPidsLimit > 0 })},
		{"4.2.14", "The default seccomp profile is RuntimeDefault", Passes, "", defaultSeccomp},
	}
}

func kubeProxy() []Control {
	return []Control{{"4.3.1", "Metrics are served only on 127.0.0.1", Passes, "", onLoopback("10249")}}
}

var defaultSeccomp = kubeletHas("seccompDefault", func(k kubeletConfiguration) bool { return k.SeccompDefault != nil && *k.SeccompDefault })

// kubeletHas requires that a field of the kubelet's configuration is valid.
func kubeletHas(field string, valid func(kubeletConfiguration) bool) Check {
	return func(e Evidence) error {
		if e.Kubelet.Kind == "" || !valid(e.Kubelet) {
			return fmt.Errorf("the kubelet's %s is missing or insecure", field)
		}
		return nil
	}
}

// recommendedCiphers are the cipher suites that the benchmark recommends. Those of TLS 1.3 cannot be
// configured.
var recommendedCiphers = []string{
	"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
}

// strongCiphers requires a list of cipher suites that contains only recommended ones.
func strongCiphers(list func(Evidence) []string) Check {
	return func(e Evidence) error {
		suites := list(e)
		if len(suites) == 0 {
			return fmt.Errorf("no cipher suites are configured, and the defaults include weak ones")
		}
		for _, s := range suites {
			if !slices.Contains(recommendedCiphers, s) {
				return fmt.Errorf("the cipher suite %q is not one of %s", s, strings.Join(recommendedCiphers, ", "))
			}
		}
		return nil
	}
}

// noResponse is the HTTP status that curl prints without a response.
const noResponse = "000"

// anonymousStatus requires an HTTP status for an anonymous request.
func anonymousStatus(url, want string) Check {
	return func(e Evidence) error {
		if got := e.Anonymous[url]; got != want {
			return fmt.Errorf("%s responds to an anonymous request with status %q, want %s", url, got, want)
		}
		return nil
	}
}

// rejectsAnonymous requires that the API server and the kubelet reject anonymous requests.
func rejectsAnonymous(e Evidence) error {
	urls := []string{":10250/pods"}
	if e.Server {
		urls = append(urls, ":6443/api", ":6443/metrics")
	}
	for _, url := range urls {
		if err := anonymousStatus(url, "401")(e); err != nil {
			return err
		}
	}
	return nil
}

// onLoopback requires that a port is open, and only on loopback addresses.
func onLoopback(port string) Check {
	return func(e Evidence) error {
		found := false
		for _, address := range e.Listening {
			i := strings.LastIndex(address, ":")
			if i < 0 || address[i+1:] != port {
				continue
			}
			found = true
			if host := strings.Trim(address[:i], "[]"); !strings.HasPrefix(host, "127.") && host != "::1" {
				return fmt.Errorf("port %s is open on %s", port, host)
			}
		}
		if !found {
			return fmt.Errorf("port %s is closed", port)
		}
		return nil
	}
}
