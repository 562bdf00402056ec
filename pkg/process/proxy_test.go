package process

import (
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"testing"

	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// printProxies prints which connections use the proxy after BypassProxy, and the variable for the
// next process.
func printProxies() {
	if err := BypassProxy(".svc", "10.42.0.0/16", "192.0.2.1"); err != nil {
		fmt.Println(err)
	}
	kubernetes := utilnet.SetTransportDefaults(&http.Transport{}).Proxy
	for _, host := range []string{"registry.example", "web.shop.svc", "192.0.2.1", "10.42.3.4", "192.0.2.2", "[2001:db8::2]"} {
		req, err := http.NewRequest(http.MethodGet, "https://"+host+":10250/", http.NoBody)
		if err != nil {
			fmt.Println(err)
			continue
		}
		general, _ := http.ProxyFromEnvironment(req)
		client, _ := kubernetes(req)
		fmt.Print(host, " ", general != nil, " ", client != nil, "; ")
	}
	fmt.Print(UsesProxy(netip.MustParseAddr("192.0.2.1")), " ", UsesProxy(netip.MustParseAddr("192.0.2.2")), "; ")
	environment := OutsideEnvironment()
	fmt.Print(strings.Contains(environment[len(environment)-1], allAddresses[0]), "; ")
	if err := restoreProxy(); err != nil {
		fmt.Println(err)
	}
	value, set := os.LookupEnv(noProxyVariable)
	fmt.Println(value, set)
}

// Image pulls use the proxy for a registry with an IP address. Clients of Kubernetes do not, because
// that may be a machine that joined later.
func TestConnectionsInsideTheClusterBypassTheProxy(t *testing.T) {
	t.Parallel()
	const proxied = "registry.example true true; web.shop.svc false false; 192.0.2.1 false false; 10.42.3.4 false false; 192.0.2.2 true false; [2001:db8::2] true false; false true; false; "
	none := strings.ReplaceAll(proxied, "true", "false")
	for name, c := range map[string]struct {
		env  []string
		want string
	}{
		"no proxy":        {nil, none + " false"},
		"without NO_":     {[]string{"HTTPS_PROXY=http://192.0.2.9:3128"}, proxied + " false"},
		"with NO_PROXY":   {[]string{"https_proxy=http://192.0.2.9:3128", "NO_PROXY=a.example"}, proxied + "a.example true"},
		"with lower case": {[]string{"HTTPS_PROXY=http://192.0.2.9:3128", "no_proxy=registry.example"}, strings.Replace(proxied, "true true", "false false", 1) + " false"},
		"none at all":     {[]string{"HTTPS_PROXY=http://192.0.2.9:3128", "NO_PROXY=*"}, none + "* true"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			child := start(t, "proxy")
			child.Env = append([]string{asChild + "=proxy", "PATH=" + os.Getenv("PATH")}, c.env...)
			if got := child.reader(t)(); got != c.want {
				t.Errorf("got\n%s\nwant\n%s\n%s", got, c.want, &child.err)
			}
			_ = child.Wait()
		})
	}
}
