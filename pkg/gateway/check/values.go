package check

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/gateway/traefik/values"
)

const (
	chartRoutes   = "has values for the routes or policies of a chart: " + gitops.Render
	nginxSettings = "has settings of ingress-nginx for all sites, which kelp ignores: use annotations, gateway.defaultCertificate for default-ssl-certificate and gateway.trustedProxies for forwarded headers, or keep that controller and add gateway to components.disable"
)

var (
	// valuesName matches the last two elements of the path of a file with values for Traefik.
	valuesName = regexp.MustCompile(`(^|/)(traefik[/._-](helm[._-])?values[^/]*|values[/._-]traefik\.[^/]*|traefik\.toml)$`)
	routesKey  = regexp.MustCompile(`(?i)(ingress(es|routes?)?|^(http)?route|^networkpolic(y|ies))$`)
	// nginxValues matches a file that installs the chart of ingress-nginx, such as a helmfile, or has its values.
	nginxValues = regexp.MustCompile(`(?m)^[ -]*(chart(_ref)?: *\S*ingress-nginx\b|(default-ssl-certificate|ingressClassResource|allowSnippetAnnotations|use-forwarded-headers|(white|deny)list-source-range|global-auth-url):)`)
	// traefikFields are those that only Traefik and its chart have.
	traefikFields = []string{"ports.web", "ports.websecure", "entryPoints", "additionalArguments", "globalArguments", "providers.kubernetesCRD",
		"providers.kubernetesIngress", "ingressRoute.dashboard", "tlsStore", "tlsOptions", "certificatesResolvers", "experimental.plugins", "http.routers"}
)

// releaseIn returns the values in a file. The name of the release is traefik or "".
func releaseIn(file, text string) (r release) {
	r.values.AddText(filepath.Base(file), text)
	isTraefik := func(v any) bool {
		return slices.ContainsFunc(traefikFields, func(f string) bool { return gitops.Field(v, strings.Split(f, ".")...) != nil })
	}
	named := valuesName.MatchString(filepath.ToSlash(file))
	if inner, ok := r.values.Merged()["traefik"].(map[string]any); ok { // of a chart that includes that of Traefik
		if named || isTraefik(inner) {
			r.values = values.Layers{}
			r.values.Add(inner)
		}
	}
	if named || isTraefik(r.values.Merged()) {
		r.name = "traefik"
	}
	return r
}

func (c *cluster) checkValuesFiles(files map[string][]byte) {
	for file, data := range files {
		item := Item{routing.Report{Kind: "Values", Name: filepath.Base(file)}, file}
		r := releaseIn(file, string(data))
		switch {
		case r.name != "":
			item.Failing, item.Problems = ownTraefik(r.values.Settings())
		case nginxValues.Match(data):
			c.gaps = append(c.gaps, gitops.Gap{File: file, Reason: "it " + nginxSettings})
		case oldService.MatchString(textOf(r.values.Merged())):
			item.add(true, useGateway)
		case hasRoutes(r.values.Merged()) && filepath.Ext(file) != ".json":
			c.gaps = append(c.gaps, gitops.Gap{File: file, Reason: "it " + chartRoutes})
		}
		if len(item.Problems) > 0 {
			c.items = append(c.items, item)
		}
	}
}

// hasRoutes reports whether values seem to make a chart create routes or network policies.
func hasRoutes(values any) bool {
	fields, _ := values.(map[string]any)
	if fmt.Sprint(fields["enabled"]) == "false" {
		return false
	}
	for key, value := range fields {
		_, isMap := value.(map[string]any)
		enabled := isMap && fmt.Sprint(gitops.Field(value, "enabled")) != "false"
		if enabled && routesKey.MatchString(key) {
			return true
		}
		if hasRoutes(value) || relevant.MatchString(textOf(gitops.List(value))) {
			return true
		}
	}
	return false
}

// ownTraefik returns the problems of settings for a Traefik of the user, which kelp does not read.
func ownTraefik(s values.Settings) (failing bool, problems []string) {
	problems = []string{"it is for a Traefik of your own, and does not configure the gateway: remove it, or add gateway to components.disable and " + traefik.RunReal}
	trusted, balancers := slices.Concat(s.Web.TrustedProxies, s.WebSecure.TrustedProxies), slices.Concat(s.Web.ProxyProtocol, s.WebSecure.ProxyProtocol)
	var settings []string
	for setting, needed := range map[string]bool{
		"gateway.redirectToHTTPS": s.Web.RedirectToHTTPS, "gateway.allowCrossNamespace": s.AllowCrossNamespace,
		"gateway.trustedProxies": len(trusted) > 0, "gateway.proxyProtocol": len(balancers) > 0,
		"gateway.defaultCertificate": s.DefaultCertificate != "", "the certificates in a TLSStore": len(s.Certificates) > 0,
	} {
		if needed {
			settings = append(settings, setting)
		}
	}
	if slices.Sort(settings); len(settings) > 0 {
		problems = append(problems, "for the same behavior of the gateway, set "+strings.Join(settings, ", "))
	}
	return len(s.LostLimits) > 0, slices.Concat(problems, s.LostLimits, s.Lost)
}
