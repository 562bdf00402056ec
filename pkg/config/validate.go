package config

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// PackagedComponents are the components that Components.Disable accepts.
var PackagedComponents = []string{"coredns", names.Gateway, names.GatewayAPI, names.Helm, names.KubeProxy, "local-storage", "metrics-server", names.NetworkPolicy, "runtimes", "servicelb"}

// disableAdvice has advice for components that kelp names differently.
var disableAdvice = map[string]string{
	"etcd":       "not a packaged component; select the datastore with --datastore",
	"local-path": "use local-storage",
}

// checker collects the problems of a configuration.
type checker struct {
	cfg     Config
	origins Origins
	errs    []error
}

// addf adds a problem of the setting with this path.
func (k *checker) addf(path, format string, args ...any) {
	k.errs = append(k.errs, fmt.Errorf("%s: %s", k.origins.location(path), fmt.Sprintf(format, args...)))
}

// setHere reports whether a setting is in this machine's own configuration. A setting that comes from
// the cluster must not require one of the machine: agents have no credentials for S3 or a datastore.
func (k *checker) setHere(path string) bool {
	origin, set := k.origins[path]
	return set && !origin.Computed
}

// conflict is a problem between two settings.
type conflict struct {
	path, other       string
	message, mirrored string // seen from path, and seen from other
	fix               string
}

// addConflict reports a conflict at the setting that the user changed: at the first one, unless it
// has its default and the other one does not.
func (k *checker) addConflict(c conflict) {
	_, set := k.origins[c.path]
	if !set && k.setHere(c.other) {
		c.path, c.other, c.message = c.other, c.path, c.mirrored
	}
	k.addf(c.path, "%s (%s); %s", c.message, k.origins[c.other], c.fix)
}

// Validate returns all problems of a completed configuration. Each starts with the place where the
// user can fix it. Missing addresses are reported by Complete.
func (c Config) Validate(o Origins) error {
	k := &checker{cfg: c, origins: o}
	k.paths()
	k.token()
	k.node()
	k.runtime()
	k.api()
	k.network()
	k.disable()
	k.datastore()
	k.snapshots()
	k.s3()
	k.acme()
	k.defaultCertificate()
	k.alerts()
	k.updates()
	k.arguments()
	return errors.Join(k.errs...)
}

func (k *checker) paths() {
	for _, p := range []struct{ path, value string }{
		{"dataDir", k.cfg.DataDir},
		{"kubeconfig.path", k.cfg.Kubeconfig.Path},
		{"kubelet.configDir", k.cfg.Kubelet.ConfigDir},
		{"containerd.configDir", k.cfg.Containerd.ConfigDir},
		{"containerd.registries", k.cfg.Containerd.Registries},
	} {
		switch {
		case p.value == "":
			k.addf(p.path, "must not be empty")
		case !filepath.IsAbs(p.value):
			k.addf(p.path, "%q is not an absolute path", p.value)
		case strings.ContainsAny(p.value, "\x00\n"):
			k.addf(p.path, "%q contains a control character", p.value)
		}
	}
	if clean := filepath.Clean(k.cfg.DataDir); slices.Contains([]string{"/", "/run", "/proc", "/sys", "/dev", "/etc"}, clean) {
		k.addf("dataDir", "%q is a system directory; use a separate one such as /var/lib/kelp", k.cfg.DataDir)
	}
	if m := k.cfg.Kubeconfig.Mode; m&0o400 == 0 {
		text, _ := m.MarshalText() // cannot fail
		k.addf("kubeconfig.mode", "%s does not allow the owner to read the file; use 0600", text)
	}
}

// token checks the settings for joining a cluster. No message contains the token.
func (k *checker) token() {
	if s := k.cfg.Server; s != "" {
		if _, err := ServerAddress(s); err != nil {
			k.addf("server", "%s", err)
		}
	}
	if f := k.cfg.TokenFile; f != "" && !filepath.IsAbs(f) {
		k.addf("tokenFile", "%q is not an absolute path", f)
	}
	if k.cfg.Token != "" && k.cfg.TokenFile != "" {
		k.addf("tokenFile", "cannot be combined with token (%s); remove one of them", k.origins["token"])
	}
	if k.cfg.Token == redacted {
		k.addf("token", "%s is a placeholder that kelp prints instead of secrets; set the token itself", redacted)
	}
	if k.cfg.AgentToken != "" && k.cfg.AgentTokenFile != "" {
		k.addf("agentTokenFile", "cannot be combined with agentToken (%s); remove one of them", k.origins["agentToken"])
	}
	for path, text := range map[string]string{"token": k.cfg.Token, "agentToken": k.cfg.AgentToken} {
		if strings.ContainsAny(text, " \t\r\n\x00") {
			k.addf(path, "contains whitespace or a control character")
		}
	}
}

func (k *checker) api() {
	bind, advertise := k.cfg.API.BindAddress, k.cfg.API.AdvertiseAddress
	isNodeIP := slices.Index(k.cfg.Node.IPs, advertise) == 0 // reported by node
	if port := k.cfg.API.HTTPSPort; slices.Contains(reservedPorts, port) {
		k.addf("api.httpsPort", "port %d is reserved for Kubernetes; use another port", port)
	}
	if bind.IsValid() && bind.IsMulticast() {
		k.addf("api.bindAddress", "%s is a multicast address", bind)
	}
	if advertise.IsValid() && !advertise.IsGlobalUnicast() && !isNodeIP {
		k.addf("api.advertiseAddress", "%s cannot be reached from other nodes", advertise)
	}
	sameFamilies := familiesOf(k.cfg.Network.ClusterCIDRs) == familiesOf(k.cfg.Network.ServiceCIDRs) // else reported by network
	if cidrs := k.cfg.Network.ServiceCIDRs; !isNodeIP && sameFamilies && advertise.IsValid() && len(cidrs) > 0 && advertise.Is6() != cidrs[0].Addr().Is6() {
		want := family(cidrs[0].Addr())
		k.addf("api.advertiseAddress", "%s is %s, but the first service CIDR %s is %s; use an %s address", advertise, family(advertise), cidrs[0], want, want)
	}
	for _, san := range k.cfg.API.TLSSANs {
		if _, err := netip.ParseAddr(san); err == nil {
			continue
		}
		name := strings.ToLower(san)
		if len(validation.IsDNS1123Subdomain(name)) > 0 && len(validation.IsWildcardDNS1123Subdomain(name)) > 0 {
			k.addf("api.tlsSANs", "%q is not a host name or IP address%s", san, portHint(san))
		}
	}
}

// reservedPorts are those of kubelet, controller-manager, scheduler, kube-proxy and etcd.
var reservedPorts = []uint16{10250, 10248, 10255, 10257, 10259, 10256, 10249, 2379, 2380, 2381}

func portHint(san string) string {
	if _, err := netip.ParseAddrPort(san); err == nil || strings.Contains(san, "://") {
		return "; remove the scheme and port"
	}
	return ""
}

func (k *checker) disable() {
	for _, name := range k.cfg.Components.Disable {
		switch advice := disableAdvice[name]; {
		case slices.Contains(PackagedComponents, name):
		case advice != "":
			k.addf("components.disable", "%q: %s", name, advice)
		default:
			k.addf("components.disable", "%q is not a packaged component (%s)%s",
				name, strings.Join(PackagedComponents, ", "), didYouMean(name, PackagedComponents))
		}
	}
}

// arguments checks the form only. The packages of the components check names and values.
func (k *checker) arguments() {
	for _, f := range fields {
		if !f.Commas {
			continue
		}
		for _, arg := range f.plain(k.cfg) {
			name, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			if name == "" || strings.HasPrefix(name, "-") || strings.ContainsAny(name, " \t\r\n") {
				k.addf(f.Path, "invalid argument %q; use NAME=VALUE or --NAME=VALUE", arg)
			}
		}
	}
}

func family(a netip.Addr) string {
	if a.Is6() {
		return "IPv6"
	}
	return "IPv4"
}
