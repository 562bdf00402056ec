package references

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
)

// Program is the kind of an add-on that other objects wait for.
const Program = "Program"

// The names of these add-ons. Their pods carry the names as a label, in lower case.
const (
	certManager = "cert-manager"
	metalLB     = "MetalLB"
	localPath   = "local-path-provisioner"
	traefik     = "Traefik"
)

// program describes an add-on whose work kelp can do, too.
type program struct {
	// image is a part of the name of its controller's image. Mirrors keep that part.
	image string
	// group is the API group of its kinds, or "".
	group string
	// consequence says what does not happen without it.
	consequence string
	// ways are the two ways out. The second is missing if it is enough to enable the component.
	ways []string
	// component is the part of kelp that the second way needs.
	component string
}

var programs = map[string]program{
	certManager: {
		image:       "cert-manager-controller",
		group:       "cert-manager.io",
		consequence: "nothing issues or renews the requested certificates",
		ways: []string{
			"install cert-manager and its issuers",
			"or let kelp issue the certificates: remove the objects and annotations of cert-manager, and the names of its Secrets; " +
				"for certificates that browsers trust, set gateway.acme.email",
		},
		component: names.Gateway,
	},
	metalLB: {
		image:       "metallb",
		group:       "metallb.io",
		consequence: "no Service gets an address from its pools",
		ways: []string{
			"install MetalLB and its pools, with servicelb in components.disable",
			"or let kelp assign the addresses: copy the ranges of the pools to network.loadBalancerAddresses, " +
				"remove the objects of MetalLB, and replace its annotation address-pool with " + servicelb.OwnAddress +
				", whose value is the name of the Service",
		},
		component: names.ServiceLB,
	},
	traefik: {
		image:       "traefik:",
		group:       "traefik.io",
		consequence: "nothing serves its kinds",
		ways:        []string{"install Traefik with its CustomResourceDefinitions"},
		component:   names.Gateway,
	},
	localPath: {
		image:       localPath,
		consequence: "its paths have no effect: kelp stores all volumes in the directory storage of its data directory",
		ways: []string{
			"install local-path-provisioner, with local-storage in components.disable",
			"or keep kelp's volumes: delete the ConfigMap, and mount your disk on that directory before you create volumes",
		},
		component: names.LocalStorage,
	},
}

// findProgram looks for the controller of an add-on. Its CustomResourceDefinitions prove nothing, because
// Helm keeps them when it uninstalls the add-on.
func findProgram(c *objects.Cluster, link Link) target {
	if c.Errs["pods"] != "" {
		return target{}
	}
	for i := range c.Deployments {
		template := &c.Deployments[i].Spec.Template
		if runs(link.To.Name, &template.ObjectMeta, &template.Spec) {
			return target{}
		}
	}
	for i := range c.Pods {
		if runs(link.To.Name, &c.Pods[i].ObjectMeta, &c.Pods[i].Spec) {
			return target{}
		}
	}
	return target{isMissing: true}
}

// runs reports whether a pod belongs to an add-on.
func runs(name string, pod *metav1.ObjectMeta, spec *corev1.PodSpec) bool {
	if strings.EqualFold(pod.Labels["app.kubernetes.io/name"], name) || strings.EqualFold(pod.Labels["app"], name) {
		return true
	}
	for i := range spec.Containers {
		if strings.Contains(spec.Containers[i].Image, programs[name].image) {
			return true
		}
	}
	return false
}

func missingProgram(_ *objects.Cluster, link Link) Break {
	p := programs[link.To.Name]
	return Break{
		Link:   link,
		Fault:  link.To.Name + " is not installed, so " + p.consequence,
		Advice: slices.Clone(p.ways),
	}
}

// WithSettings returns the break with the setting that disables kelp's own replacement for the target. It
// changes nothing if kelp has no replacement, or if the replacement is enabled.
func (b Break) WithSettings(cfg config.Config) Break {
	var component string
	switch b.To.Kind {
	case Program:
		component = programs[b.To.Name].component
	case Class, Provisioner:
		component = names.LocalStorage
	case IngressClass, GatewayClass, Controller:
		component = names.Gateway
	}
	if !cfg.Disabled(component) {
		return b
	}
	b.Fault += ", and kelp's own component " + component + " is disabled"
	b.Advice = append([]string{Enable(component)}, b.Advice...)
	return b
}

// Enable returns the advice for a disabled component of kelp that can replace an add-on.
func Enable(component string) string {
	advice := "to use kelp's own component, remove " + component + " from components.disable"
	if component == names.Gateway {
		advice += ", where a configuration of k3s calls it traefik"
	}
	return advice
}
