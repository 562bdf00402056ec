package claims

var coveredByAll = []string{
	"cmd/kelp", "pkg/agent", "pkg/apis", "pkg/apis/names", "pkg/cli", "pkg/config", "pkg/config/inputdir",
	"pkg/controlplane", "pkg/controlplane/apiserver", "pkg/controlplane/controllermanager",
	"pkg/controlplane/internal/coexist", "pkg/controlplane/internal/flags", "pkg/controlplane/listener",
	"pkg/controlplane/scheduler", "pkg/cluster/state", "pkg/daemon", "pkg/datastore",
	"pkg/datastore/watchguard", "pkg/health",
	"pkg/host/datadir", "pkg/host/inotify", "pkg/internal/annotations", "pkg/internal/atomicfile",
	"pkg/internal/attempts", "pkg/internal/child", "pkg/internal/fanout",
	"pkg/internal/fieldowner", "pkg/internal/freeport",
	"pkg/internal/healthcheck", "pkg/internal/hint", "pkg/internal/kubeclient", "pkg/internal/kubewatch",
	"pkg/internal/latest", "pkg/internal/memory", "pkg/internal/nodecache", "pkg/internal/nodefacts",
	"pkg/internal/nodewatch", "pkg/internal/peer", "pkg/internal/podclaims", "pkg/internal/poll", "pkg/internal/program",
	"pkg/internal/progress", "pkg/internal/readiness", "pkg/internal/textfile", "pkg/internal/wakeup",
	"pkg/internal/watchhealth", "pkg/node", "pkg/node/containerd", "pkg/node/kubelet", "pkg/node/payload",
	"pkg/node/payload/bundle", "pkg/pki", "pkg/pki/format1", "pkg/process", "pkg/process/clock",
	"pkg/process/awaited", "pkg/process/lastexit", "pkg/server", "pkg/supervisor",
}

var notShipped = []string{
	"pkg/config/internal/docgen", "pkg/config/internal/docgen/generate", "pkg/datastore/kine/kinetest",
	"pkg/datastore/storetest", "pkg/gateway/gatewayapi/internal/crds", "pkg/internal/golden",
	"pkg/admin/history/periodtest", "pkg/internal/kubetest", "pkg/internal/nettest", "pkg/server/defaults",
	"pkg/upgrade/formats/formatstest", "pkg/volumes/internal/btrfs/btrfstest", "pkg/volumes/restic/restictest",
}

var withoutScenario = []string{
	".ci", ".github", ".gitignore", "docs", "examples/addons", "scripts/advisories", "scripts/conformance",
	"scripts/fuzz", "scripts/lint", "scripts/lintdriver", "scripts/patches", "scripts/vet",
	"scripts/steps", "scripts/test-debian13", "scripts/modules/govulncheck",
	"scripts/modules/kwok", "scripts/modules/staticcheck", "tests/cmd/bench", "tests/cmd/changed",
	"tests/cmd/conformance", "tests/cmd/lab", "tests/cmd/newmachine", "tests/cmd/picture", "tests/cmd/screenshot", "tests/cmd/soak",
	"tests/e2e/gatewayconformance", "tests/internal/claims", "tests/internal/results", "tests/hide",
	"tests/need", "tests/races.txt", "tests/rules", "tests/internal/gatewayreport",
}

var suites = []Claim{
	{
		Name:     "tests of single packages on test hosts",
		Packages: []string{"pkg/node", "pkg/node/containerd", "pkg/node/floating", "pkg/volumes/leader"},
		Files:    []string{"tests/internal/hosts"},
		Command:  "make test-hosts",
	},
	{Name: "unit tests of CoreDNS", Files: []string{"scripts/modules/coredns"}, Command: "make test-unit-all"},
	{
		Name: "the README on Debian 13",
		Files: []string{
			"scripts/debian-sources", "scripts/deps", "scripts/dist", "scripts/test-debian13", "scripts/toolchain",
			"scripts/unpack-debian", "tests/cmd/newmachine",
		},
		Command: "make test-debian13",
	},
	{
		Name:     "conformance of the Gateway API",
		Packages: []string{"pkg/gateway/gatewayapi", "pkg/gateway/proxy/rule", "pkg/gateway/proxy/table"},
		Files:    []string{"manifests/gateway-api.jsonl", "tests/e2e/gatewayconformance"},
		Command:  "make gateway-conformance",
	},
	{
		Name:    "conformance of Kubernetes",
		Files:   []string{"go.mod", "scripts/conformance", "tests/cmd/conformance"},
		Command: "make conformance",
	},
	{
		Name:     "conformance of the runtime",
		Packages: []string{"pkg/node/containerd", "pkg/node/shim"},
		Files:    []string{"scripts/modules/runc"},
		Command:  "make critest",
	},
}

var readers = []Claim{
	{Name: "pkg/cli", Files: []string{"pkg", "docs", "manifests"}},
	{Name: "pkg/internal/annotations", Files: []string{"pkg"}},
	{Name: "packaging", Files: []string{"docs/updates.md"}},
	{Name: "pkg/node/images", Files: []string{"scripts/modules/coredns/go.mod"}},
}
