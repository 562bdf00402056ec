package names

import "slices"

// Deprecated maps each name that a component had in an earlier release to the components that do its
// work now. Routes and arguments that take a component accept these names, too.
var Deprecated = map[string][]string{
	"account":            {DefaultServiceAccount},
	"authorities":        {CARotation},
	"balancer":           {LoadBalancer},
	"configuration":      {ConfigReload},
	"deploy":             {Manifests, PackagedComponents},
	"egress":             {EgressSelector},
	"encryption":         {SecretsEncryption},
	"encryption-keeper":  {SecretsReencrypter},
	"encryption-keys":    {SecretsKeys},
	"etcd-balancer":      {EtcdLoadBalancer},
	"etcd-members":       {ServerList},
	"front":              {APIListener},
	"join":               {JoinAPI},
	"leader":             {LeaderElection},
	"node-marks":         {NodeLabels},
	"payload":            {Binaries},
	"proxy":              {KubeProxy},
	"regroup":            {Fencing},
	"renewal":            {CertificateRenewal},
	"role":               {NodeRole},
	"rollout":            {ClusterUpgrade},
	"servers":            {ServerList},
	"space":              {DatastoreQuota},
	"space-keeper":       {Defragmentation},
	"token":              {JoinToken},
	"tunnelled-kubelets": {KubeletRedirects},
	"upgrade":            {NodeUpgrade},
	"voters":             {EtcdVoters},
}

// Means reports whether a name that a user gave, which can be deprecated, refers to the component.
func Means(name, component string) bool {
	return name == component || slices.Contains(Deprecated[name], component)
}

// Former returns the deprecated names of a component, in no particular order.
func Former(component string) []string {
	var list []string
	for name, components := range Deprecated {
		if slices.Contains(components, component) {
			list = append(list, name)
		}
	}
	return list
}
