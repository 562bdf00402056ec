package references

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// The kinds of targets, besides objects.ConfigMap and objects.Secret.
const (
	Claim   = "PersistentVolumeClaim"
	Volume  = "PersistentVolume"
	Class   = "StorageClass"
	Service = "Service"

	IngressClass = "IngressClass"
	Middleware   = "Middleware"
	Gateway      = "Gateway"
	GatewayClass = "GatewayClass"
	// Controller is the program that serves the GatewayClass with the name of the link.
	Controller = objects.GatewayController
)

// defaultClass is the annotation of the default StorageClass.
const defaultClass = "storageclass.kubernetes.io/is-default-class"

// Break is a link whose target is missing.
type Break struct {
	// Link has no Part if the whole object is missing.
	Link
	// Via is the name of the claim that has the link, if a pod has it only through that claim.
	Via string
	// Fault says what is missing, and Advice how to repair that.
	Fault  string
	Advice []string
}

// Key is the same for all breaks with the same cause.
func (b Break) Key() string {
	return strings.Join([]string{b.To.Kind, b.To.Namespace, b.To.Name, b.Part}, " ")
}

// Cause returns the fault with the way that leads to it.
func (b Break) Cause() string {
	if b.Via == "" {
		return b.Fault
	}
	return Claim + " " + b.Via + " is not bound: " + b.Fault
}

// target is what a lookup has found. The zero value means that nothing is known.
type target struct {
	isMissing bool
	lacksPart bool
	// needs are the links of the target.
	needs []Link
}

// kinds has the lookup for each kind of target.
var kinds = map[string]struct {
	// list is the name under which objects.Cluster has the error of the request for such objects.
	list string
	// part is the noun for Link.Part.
	part string
	find func(*objects.Cluster, Link) target
	// missing describes a target that does not exist. It is nil if the usual words fit.
	missing func(*objects.Cluster, Link) Break
}{
	objects.ConfigMap: {part: "key", find: findKeys},
	objects.Secret:    {part: "key", find: findKeys},
	Claim:             {list: "persistentvolumeclaims", find: findClaim},
	Volume:            {list: "persistentvolumes", find: findVolume},
	Class:             {list: "storageclasses", find: findClass, missing: missingClass},
	Service:           {list: "backends", part: "port", find: findService},
	IngressClass:      {list: "ingressclasses", find: findIngressClass, missing: missingIngressClass},
	Middleware:        {list: "routes", find: findUnresolved},
	Gateway:           {list: "routes", find: findUnresolved},
	GatewayClass:      {list: "routes", find: findUnresolved, missing: missingGatewayClass},
	Controller:        {list: "routes", find: findUnresolved, missing: missingController},
	Provisioner:       {list: "events", find: findProvisioner, missing: missingProvisioner},
	Program:           {list: "deployments", find: findProgram, missing: missingProgram},
}

// Follow returns the broken link that each of the links leads to, in their order and each cause once. It
// blames nothing that could not be read.
func Follow(c *objects.Cluster, links []Link) (list []Break) {
	for _, link := range links {
		b, isBroken := follow(c, link)
		isKnown := func(other Break) bool { return other.Key() == b.Key() && other.Optional == b.Optional }
		if isBroken && !slices.ContainsFunc(list, isKnown) {
			list = append(list, b)
		}
	}
	return list
}

func follow(c *objects.Cluster, link Link) (_ Break, isBroken bool) {
	kind := kinds[link.To.Kind]
	if c.Errs[kind.list] != "" {
		return Break{}, false
	}
	found := kind.find(c, link)
	name := link.To.Kind + " " + link.To.Name
	if link.Use == ToCall && link.To.Namespace != "" { // webhooks and host names are in no namespace
		name = link.To.Kind + " " + link.To.Namespace + "/" + link.To.Name
	}
	switch {
	case found.isMissing && kind.missing != nil:
		return kind.missing(c, link), true
	case found.isMissing:
		link.Part = ""
		return Break{Link: link, Fault: name + " does not exist", Advice: adviceForMissing(c, link.To)}, true
	case found.lacksPart:
		advice := "add that " + kind.part + " to the " + link.To.Kind + ", or refer to another " + kind.part
		return Break{Link: link, Fault: name + " has no " + kind.part + " " + link.Part, Advice: []string{advice}}, true
	}
	for _, next := range found.needs {
		if b, isBroken := follow(c, next); isBroken {
			b.Via = link.To.Name
			b.Use = link.Use
			b.Optional = link.Optional
			return b, true
		}
	}
	return Break{}, false
}

func findKeys(c *objects.Cluster, link Link) target {
	keys, wasRead := c.Keys[link.To]
	if !wasRead {
		return target{}
	}
	return target{isMissing: !keys.Exists, lacksPart: link.Part != "" && !slices.Contains(keys.Names, link.Part)}
}

func findClaim(c *objects.Cluster, link Link) target {
	for i := range c.Claims {
		if claim := &c.Claims[i]; claim.Namespace == link.To.Namespace && claim.Name == link.To.Name {
			return target{needs: OfClaim(claim)}
		}
	}
	return target{isMissing: true}
}

func findVolume(c *objects.Cluster, link Link) target {
	for i := range c.Volumes {
		if c.Volumes[i].Name == link.To.Name {
			return target{}
		}
	}
	return target{isMissing: true}
}

func findClass(c *objects.Cluster, link Link) target {
	for i := range c.Classes {
		class := &c.Classes[i]
		standsIn := link.To.Name == "" && class.Annotations[defaultClass] == "true"
		if class.Name == link.To.Name || standsIn {
			return target{}
		}
	}
	return target{isMissing: true}
}

func findService(c *objects.Cluster, link Link) target {
	for i := range c.Services {
		s := &c.Services[i]
		if s.Namespace != link.To.Namespace || s.Name != link.To.Name {
			continue
		}
		hasPort := link.Part == ""
		for _, p := range s.Spec.Ports {
			hasPort = hasPort || p.Name == link.Part || strconv.Itoa(int(p.Port)) == link.Part
		}
		return target{lacksPart: !hasPort && s.Spec.Type != corev1.ServiceTypeExternalName}
	}
	return target{isMissing: true}
}
