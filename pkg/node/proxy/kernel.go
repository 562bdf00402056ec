package proxy

import (
	"os"

	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/kubernetes/pkg/util/kernel"
)

// withKernel returns the inputs for a version of Linux, which is nil if it is unknown. kube-proxy
// rejects nftables on old ones, even if nft works.
func (in Inputs) withKernel(linux *version.Version) Inputs {
	old := linux != nil && linux.LessThan(version.MustParseGeneric(kernel.NFTablesKubeProxyKernelVersion))
	if old && os.Getenv("KUBE_PROXY_NFTABLES_SKIP_KERNEL_VERSION_CHECK") == "" {
		in.NFTables = false
	}
	return in
}
