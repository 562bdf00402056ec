package check

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/gateway/traefik/values"
)

// release is a chart or an image with its settings.
type release struct {
	name   string
	values values.Layers
}

// traefikName matches the chart and the image of Traefik.
var traefikName = regexp.MustCompile(`(^|/|rke2-|library-)traefik([:@][^/]*|-v?\d.*\.tgz)?$`)

// checkRelease reports an object that installs or configures Traefik, or a chart with routes.
func (c *cluster) checkRelease(o gitops.Object) {
	for _, r := range c.releasesOf(o) {
		switch {
		case traefikName.MatchString(r.name):
			failing, problems := ownTraefik(r.values.Settings())
			c.report(o, failing, problems...)
		case strings.HasSuffix(r.name, "ingress-nginx"):
			c.skip(o, nginxSettings)
		case hasRoutes(r.values.Merged()):
			c.skip(o, chartRoutes)
		}
	}
}

func (c *cluster) releasesOf(o gitops.Object) (list []release) {
	switch spec := o.Object["spec"]; o.GetKind() {
	case apis.HelmChartKind, apis.HelmChartConfigKind:
		if o.GetKind() == apis.HelmChartConfigKind && ingress.Configures(o) {
			return nil
		}
		r := release{name: cmp.Or(gitops.Text(spec, "chart"), o.GetName())}
		r.values.AddOverrides(as[apis.Overrides](spec), func(name string) map[string][]byte { return dataOf(c.find("Secret", o.GetNamespace(), name)) })
		for path, value := range as[map[string]any](gitops.Field(spec, "set")) {
			r.values.Set(path, value)
		}
		return []release{r}
	case "HelmRelease":
		return []release{c.fluxRelease(o)}
	case "ConfigMap": // for valuesFrom, or with the configuration file of Traefik
		data := as[map[string]string](o.Object["data"])
		for _, key := range slices.Sorted(maps.Keys(data)) {
			if r := releaseIn(o.GetName()+"/"+key, data[key]); r.name != "" || strings.Contains(key, "values") {
				list = append(list, r)
			}
		}
	}
	for _, source := range o.Sources() {
		list = append(list, argoRelease(source))
	}
	for _, container := range gitops.List(o.Object, "spec", "template", "spec", "containers") {
		r := release{name: gitops.Text(container, "image")}
		r.values.Add(map[string]any{"additionalArguments": gitops.Field(container, "args"), "env": gitops.Field(container, "env")})
		list = append(list, r)
	}
	return list
}

func (c *cluster) fluxRelease(o gitops.Object) release {
	spec := o.Object["spec"]
	source := c.find("OCIRepository", cmp.Or(gitops.Text(spec, "chartRef", "namespace"), o.GetNamespace()), gitops.Text(spec, "chartRef", "name"))
	r := release{name: cmp.Or(gitops.Text(spec, "chart", "spec", "chart"), gitops.Text(spec, "chart", "name"), gitops.Text(source, "spec", "url"), o.GetName())}
	for _, from := range gitops.List(spec, "valuesFrom") {
		if gitops.Text(from, "kind") == "Secret" { // ConfigMaps have reports of their own
			r.values.Lack("they are in the Secret " + gitops.Text(from, "name"))
		}
	}
	r.values.Add(as[map[string]any](gitops.Field(spec, "values")))
	return r
}

// argoRelease leaves out valueFiles, which have reports of their own.
func argoRelease(source any) release {
	r, helm := release{name: cmp.Or(gitops.Text(source, "chart"), gitops.Text(source, "repoURL"))}, gitops.Field(source, "helm")
	if strings.Contains(r.name, "traefik-helm-chart") {
		r.name = "traefik"
	}
	r.values.AddText("helm.values", gitops.Text(helm, "values"))
	r.values.Add(as[map[string]any](gitops.Field(helm, "valuesObject")))
	for _, p := range gitops.List(helm, "parameters") {
		r.values.Set(gitops.Text(p, "name"), gitops.Field(p, "value"))
	}
	return r
}
