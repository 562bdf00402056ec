package process

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// noProxyVariable lists the hosts for which HTTP_PROXY and HTTPS_PROXY are not used.
const noProxyVariable = "NO_PROXY"

// allAddresses are the ranges of all IP addresses.
var allAddresses = []string{"0.0.0.0/0", "::/0"}

// givenNoProxy is the value with which the process was started, nil if it was not changed.
var givenNoProxy *string

// outsideNoProxy is the value for connections of net/http, nil if the variable was not changed.
var outsideNoProxy *string

// SkipProxy adds hosts to NO_PROXY: names, domains with a leading dot, addresses and ranges. It has
// no effect on connections after BypassProxy. Without a proxy it does nothing.
func SkipProxy(hosts ...string) error {
	if env := httpproxy.FromEnvironment(); env.HTTPProxy == "" && env.HTTPSProxy == "" {
		return nil
	}
	if givenNoProxy == nil {
		given := os.Getenv(noProxyVariable)
		givenNoProxy = &given
	}
	list := strings.Split(cmp.Or(os.Getenv(noProxyVariable), os.Getenv(strings.ToLower(noProxyVariable))), ",")
	for _, h := range hosts {
		if !slices.Contains(list, h) {
			list = append(list, h)
		}
	}
	return os.Setenv(noProxyVariable, strings.TrimPrefix(strings.Join(list, ","), ","))
}

// BypassProxy keeps connections inside the cluster away from the proxy in HTTP_PROXY and
// HTTPS_PROXY. Call it once, before any connection. Image pulls and object stores still use the
// proxy.
//
// net/http reads the variables only once: here, with the hosts of the cluster. This applies to
// image pulls, object stores and etcd. But clients of Kubernetes read the ranges in NO_PROXY
// whenever one is created. They connect to addresses of machines and pods, also of those that join
// later. So the variable then contains all addresses.
func BypassProxy(hosts ...string) error {
	if err := SkipProxy(hosts...); err != nil {
		return err
	}
	UsesProxy(netip.IPv4Unspecified())
	if givenNoProxy != nil {
		current := os.Getenv(noProxyVariable)
		outsideNoProxy = &current
	}
	return SkipProxy(allAddresses...)
}

// OutsideEnvironment returns the environment for a program that connects to hosts outside the cluster,
// after BypassProxy. Like net/http in this process, the program uses the proxy for them, also if they
// have no name.
func OutsideEnvironment() []string {
	if outsideNoProxy == nil {
		return os.Environ()
	}
	return append(os.Environ(), noProxyVariable+"="+*outsideNoProxy)
}

// UsesProxy reports whether connections of net/http to an address use the proxy.
func UsesProxy(address netip.Addr) bool {
	u := &url.URL{Scheme: "https", Host: netip.AddrPortFrom(address, 443).String()}
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: u})
	return proxy != nil || err != nil
}

// restoreProxy restores the variable for Reexec.
func restoreProxy() error {
	switch {
	case givenNoProxy == nil:
		return nil
	case *givenNoProxy == "":
		return os.Unsetenv(noProxyVariable)
	}
	return os.Setenv(noProxyVariable, *givenNoProxy)
}
