package imageref

// References of the images that are embedded in kelp. They do not depend on the machine that builds
// it. The host kelp.local does not exist, so these images are never pulled.
const (
	// Pause is the image of pod sandboxes.
	Pause = "kelp.local/pause:v1.0.0"
	// CoreDNS is the cluster's DNS server. Its tag is the version in scripts/modules/coredns.
	CoreDNS = "kelp.local/coredns:v1.15.0"
	// BusyBox contains a shell and a web server, to try out a cluster without a registry. Users'
	// manifests contain this reference, so it never changes, whichever BusyBox the image contains.
	BusyBox = "kelp.local/busybox:v1.35.0"
)
