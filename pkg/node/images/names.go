package images

import "encoding/json"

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

// Gateway serves Ingresses and Gateways. Its program belongs to kelp, and its tag is a hash of the
// source. So an upgrade replaces the pods if the program has changed.
var Gateway = embeddedRef("gateway")

// Names contains the embedded images in the order of their import.
var Names = []string{Pause, CoreDNS, Gateway, BusyBox}

// embeddedRef returns the reference of an embedded image whose tag is only known after the build.
func embeddedRef(name string) string {
	e := entry{Ref: "kelp.local/" + name + ":missing"}
	if data, err := embedded.ReadFile("embedded/" + name + ".json"); err == nil {
		_ = json.Unmarshal(data, &e) // readEntries reports an invalid file
	}
	return e.Ref
}
