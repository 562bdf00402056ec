package cis

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The components, as kelp args names them.
const (
	apiserverName         = "kube-apiserver"
	controllerManagerName = "kube-controller-manager"
	schedulerName         = "kube-scheduler"
	etcdName              = "etcd"
)

func apiServer() []Control {
	const name = apiserverName
	return []Control{
		{"1.2.1", "Anonymous requests are rejected", Hardened, "`anonymous-auth=false`; by default, only `/livez`, `/readyz` and `/healthz` allow them", all(argument(name, "anonymous-auth", "false"), anonymousStatus(":6443/livez", "401"), rejectsAnonymous)},
		{"1.2.2", "There is no file with static tokens", Passes, "", absent(name, "token-auth-file")},
		{"1.2.3", "Services cannot use external IPs", Hardened, "`DenyServiceExternalIPs`", contains(name, "enable-admission-plugins", "DenyServiceExternalIPs")},
		{"1.2.4", "The API server has a client certificate for kubelets", Passes, "", given(name, "kubelet-client-certificate", "kubelet-client-key")},
		{"1.2.5", "The API server verifies the certificates of kubelets", Passes, "", given(name, "kubelet-certificate-authority")},
		{"1.2.6", "The authorization mode is not AlwaysAllow", Passes, "", all(lacks(name, "authorization-mode", "AlwaysAllow"), rejectsAnonymous)},
		{"1.2.7", "The authorization modes include Node", Passes, "", contains(name, "authorization-mode", "Node")},
		{"1.2.8", "The authorization modes include RBAC", Passes, "", contains(name, "authorization-mode", "RBAC")},
		{"1.2.9", "The rate of events is limited", Hardened, "`EventRateLimit`", all(contains(name, "enable-admission-plugins", "EventRateLimit"), given(name, "admission-control-config-file"))},
		{"1.2.10", "The admission plugin AlwaysAdmit is disabled", Passes, "", lacks(name, "enable-admission-plugins", "AlwaysAdmit")},
		{"1.2.11", "The admission plugin AlwaysPullImages is enabled", NotApplicable, "the embedded images are in no registry; the kubelet verifies that a pod may use an image that was pulled with credentials of others", nil},
		{"1.2.12", "The admission plugin ServiceAccount is enabled", Passes, "", lacks(name, "disable-admission-plugins", "ServiceAccount")},
		{"1.2.13", "The admission plugin NamespaceLifecycle is enabled", Passes, "", lacks(name, "disable-admission-plugins", "NamespaceLifecycle")},
		{"1.2.14", "The admission plugin NodeRestriction is enabled", Passes, "", contains(name, "enable-admission-plugins", "NodeRestriction")},
		{"1.2.15", "Profiling is disabled", Passes, "`profiling` or `debug` enables it", argument(name, "profiling", "false")},
		{"1.2.16", "There is an audit log", Hardened, "`audit-log-path`", given(name, "audit-log-path", "audit-policy-file")},
		{"1.2.17", "The audit log is kept for 30 days", Hardened, "`audit-log-maxage=30`", atLeast(name, "audit-log-maxage", 30)},
		{"1.2.18", "Ten old files of the audit log are kept", Hardened, "`audit-log-maxbackup=10`", atLeast(name, "audit-log-maxbackup", 10)},
		{"1.2.19", "The audit log is rotated at 100 MB", Hardened, "`audit-log-maxsize=100`", atLeast(name, "audit-log-maxsize", 100)},
		{"1.2.20", "Requests have a timeout", Passes, "one minute, the default of Kubernetes", requestTimeout},
		{"1.2.21", "Tokens of deleted service accounts are rejected", Passes, "", isNot(name, "service-account-lookup", "false")},
		{"1.2.22", "Service-account tokens have their own key", Passes, "", given(name, "service-account-key-file")},
		{"1.2.23", "The API server has a client certificate for etcd", Passes, "for SQLite, it uses a socket with mode 0600", etcdOrSocket("etcd-certfile", "etcd-keyfile")},
		{"1.2.24", "The API server uses TLS", Passes, "", given(name, "tls-cert-file", "tls-private-key-file")},
		{"1.2.25", "Client certificates are verified with a CA", Passes, "", given(name, "client-ca-file")},
		{"1.2.26", "The API server verifies the certificate of etcd", Passes, "for SQLite, it uses a socket with mode 0600", etcdOrSocket("etcd-cafile")},
		{"1.2.27", "Secrets are encrypted at rest", Passes, "see [encryption](../secure.md#manage-the-encryption-of-secrets)", given(name, "encryption-provider-config")},
		{"1.2.28", "The encryption provider is a recommended one", Passes, "`secretbox`", recommendedProvider},
		{"1.2.29", "TLS uses only strong ciphers", Passes, "", strongCiphers(func(e Evidence) []string { return strings.Split(e.Args[name]["tls-cipher-suites"], ",") })},
		{"1.2.30", "The validity of service-account tokens is not extended", Hardened, "`service-account-extend-token-expiration=false`; programs that read their token once, such as Multus, fail after an hour", argument(name, "service-account-extend-token-expiration", "false")},
	}
}

func controllerManager() []Control {
	const name = controllerManagerName
	return []Control{
		{"1.3.1", "Finished pods are deleted", Passes, "`terminated-pod-gc-threshold=1000`, or 100 if hardened; the default of Kubernetes is 12500", given(name, "terminated-pod-gc-threshold")},
		{"1.3.2", "Profiling is disabled", Passes, "", argument(name, "profiling", "false")},
		{"1.3.3", "Each controller uses its own service account", Passes, "", argument(name, "use-service-account-credentials", "true")},
		{"1.3.4", "Service-account tokens are signed with their own key", Passes, "", given(name, "service-account-private-key-file")},
		{"1.3.5", "Pods get the CA of the API server", Passes, "", given(name, "root-ca-file")},
		{"1.3.6", "Serving certificates of kubelets are rotated", Passes, "kelp renews them", lacks(name, "feature-gates", "RotateKubeletServerCertificate=false")},
		{"1.3.7", "The controller manager listens only on 127.0.0.1", Passes, "", all(argument(name, "bind-address", "127.0.0.1"), onLoopback("10257"))},
	}
}

func scheduler() []Control {
	return []Control{
		{"1.4.1", "Profiling is disabled", Passes, "", argument(schedulerName, "profiling", "false")},
		{"1.4.2", "The scheduler listens only on 127.0.0.1", Passes, "", all(argument(schedulerName, "bind-address", "127.0.0.1"), onLoopback("10259"))},
	}
}

// etcd returns the controls for etcd, which replaces SQLite when a second server joins.
func etcd() []Control {
	const name = etcdName
	return []Control{
		{"2.1", "etcd uses TLS for clients", Passes, "", given(name, "cert-file", "key-file")},
		{"2.2", "etcd requires client certificates", Passes, "", all(argument(name, "client-cert-auth", "true"), etcdRequiresCertificates)},
		{"2.3", "etcd does not use self-signed certificates for clients", Passes, "", absent(name, "auto-tls")},
		{"2.4", "etcd uses TLS between members", Passes, "", given(name, "peer-cert-file", "peer-key-file")},
		{"2.5", "etcd requires certificates between members", Passes, "", argument(name, "peer-client-cert-auth", "true")},
		{"2.6", "etcd does not use self-signed certificates between members", Passes, "", absent(name, "peer-auto-tls")},
		{"2.7", "etcd has its own CA", Passes, "`etcd-ca`", etcdHasOwnCA},
	}
}

// atLeast requires that an argument is a number of at least least.
func atLeast(component, name string, least int) Check {
	return func(e Evidence) error {
		if n, err := strconv.Atoi(e.Args[component][name]); err != nil || n < least {
			return fmt.Errorf("%s has --%s=%q, want %d or more", component, name, e.Args[component][name], least)
		}
		return nil
	}
}

// isNot requires that an argument, which has a good default, does not have this value.
func isNot(component, name, bad string) Check {
	return func(e Evidence) error {
		if len(e.Args[component]) == 0 || e.Args[component][name] == bad {
			return fmt.Errorf("%s has --%s=%q", component, name, e.Args[component][name])
		}
		return nil
	}
}

// maxRequestTimeout is the example in the benchmark.
const maxRequestTimeout = 5 * time.Minute

func requestTimeout(e Evidence) error {
	text, ok := e.Args[apiserverName]["request-timeout"]
	if !ok && len(e.Args[apiserverName]) > 0 {
		return nil
	}
	if d, err := time.ParseDuration(text); err != nil || d <= 0 || d > maxRequestTimeout {
		return fmt.Errorf("--request-timeout is %q", text)
	}
	return nil
}

// etcdOrSocket requires arguments for the connection to etcd, or a socket that only root can use.
func etcdOrSocket(names ...string) Check {
	return func(e Evidence) error {
		if path, ok := strings.CutPrefix(e.Args[apiserverName]["etcd-servers"], "unix://"); ok {
			return all(maxMode(path, 0o600), ownedByRoot(path))(e)
		}
		return given(apiserverName, names...)(e)
	}
}

func recommendedProvider(e Evidence) error {
	if !slices.Contains([]string{"secretbox", "aescbc", "kms"}, e.Provider) {
		return fmt.Errorf("the provider %q encrypts Secrets", e.Provider)
	}
	return nil
}

func etcdHasOwnCA(e Evidence) error {
	trusted := e.Args[etcdName]["trusted-ca-file"]
	if trusted == "" || trusted == e.Args[apiserverName]["client-ca-file"] || trusted == e.Args[apiserverName]["kubelet-certificate-authority"] {
		return fmt.Errorf("etcd trusts %q", trusted)
	}
	return nil
}

// etcdRequiresCertificates passes on hosts without etcd.
func etcdRequiresCertificates(e Evidence) error {
	if strings.HasPrefix(e.Args[apiserverName]["etcd-servers"], "unix://") {
		return nil
	}
	if status := e.Anonymous[":2379/health"]; status != noResponse { // the TLS handshake fails
		return errors.New("etcd responds to a client without a certificate with status " + status)
	}
	return nil
}
