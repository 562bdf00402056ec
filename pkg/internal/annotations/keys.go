package annotations

import "slices"

// annotation is one that users set.
type annotation struct {
	key     string
	kinds   []string
	boolean bool // its reader ignores an invalid value
}

var onPods = []string{"Pod"}

var forUsers = []annotation{
	{key: "backup.kelp.io/exclude", kinds: []string{"PersistentVolumeClaim"}, boolean: true},
	{key: "backup.kelp.io/node", kinds: []string{"PersistentVolume"}},
	{key: "backup.kelp.io/freeze", kinds: onPods},
	{key: "backup.kelp.io/freeze-timeout", kinds: onPods},
	{key: "backup.kelp.io/pre-command", kinds: onPods},
	{key: "backup.kelp.io/pre-container", kinds: onPods},
	{key: "backup.kelp.io/pre-on-error", kinds: onPods},
	{key: "backup.kelp.io/pre-timeout", kinds: onPods},
	{key: "backup.kelp.io/post-command", kinds: onPods},
	{key: "backup.kelp.io/post-container", kinds: onPods},
	{key: "backup.kelp.io/post-on-error", kinds: onPods},
	{key: "backup.kelp.io/post-timeout", kinds: onPods},
	{key: "kelp.io/alerts", boolean: true, kinds: []string{
		"Namespace", "Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob", "Pod", "Ingress", "HTTPRoute", "GRPCRoute", "TLSRoute",
	}},
	{key: "kelp.io/certificates", kinds: []string{"Ingress", "IngressRoute", "Gateway", "HTTPRoute", "GRPCRoute"}},
	{key: "kelp.io/own-address", kinds: []string{"Service"}},
	{key: "kelp.io/share-address-with", kinds: []string{"Service"}},
	{key: "kelp.io/serve-from", kinds: []string{"IngressClass"}},
	{key: "kelp.io/serve-like", kinds: []string{"IngressClass"}},
	{key: "kelp.io/standby", kinds: []string{"PersistentVolumeClaim"}},
	{key: "kelp.io/start-empty", kinds: []string{"PersistentVolumeClaim"}},
}

// otherKeys are the labels for users, and the names that kelp sets itself.
var otherKeys = []string{
	"backup.kelp.io/awaits-data-on",
	"backup.kelp.io/claim-owners",
	"backup.kelp.io/filled",
	"backup.kelp.io/former-nodes",
	"backup.kelp.io/origin",
	"backup.kelp.io/origin-created",
	"backup.kelp.io/passed-over",
	"backup.kelp.io/replaced",
	"backup.kelp.io/undeleted",
	"drill.kelp.io/external-storage",
	"kelp.io/action",
	"kelp.io/applied",
	"kelp.io/applied-fields",
	"kelp.io/checked-by",
	"kelp.io/configured",
	"kelp.io/cordoned-by",
	"kelp.io/csi-guard",
	"kelp.io/doctor",
	"kelp.io/etcd-member",
	"kelp.io/floating-addresses",
	"kelp.io/gateway",
	"kelp.io/gateway-document",
	"kelp.io/gateway-source",
	"kelp.io/helm",
	"kelp.io/images-for",
	"kelp.io/inputs",
	"kelp.io/migrated",
	"kelp.io/node",
	"kelp.io/node-binding",
	"kelp.io/patched-fields",
	"kelp.io/placeholder",
	"kelp.io/possible-predecessors",
	"kelp.io/predecessors",
	"kelp.io/prune-checked",
	"kelp.io/restart",
	"kelp.io/restore-waits",
	"kelp.io/running-nodes",
	"kelp.io/servicelb",
	"kelp.io/source-object",
	"kelp.io/spread-failed",
	"kelp.io/storage-dir",
	"kelp.io/token",
	"kelp.io/trial",
	"kelp.io/upgrade-failed",
}

func find(key string) (annotation, bool) {
	i := slices.IndexFunc(forUsers, func(a annotation) bool { return a.key == key })
	if i < 0 {
		return annotation{}, false
	}
	return forUsers[i], true
}
