package images

import (
	"encoding/json"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
)

// Gateway serves Ingresses and Gateways. Its program belongs to kelp, and its tag is a hash of the
// source. So an upgrade replaces the pods if the program has changed.
var Gateway = embeddedRef("gateway")

// Names contains the embedded images in the order of their import.
var Names = []string{imageref.Pause, imageref.CoreDNS, Gateway, imageref.BusyBox}

// embeddedRef returns the reference of an embedded image whose tag is only known after the build.
func embeddedRef(name string) string {
	e := entry{Ref: "kelp.local/" + name + ":missing"}
	if data, err := embedded.ReadFile("embedded/" + name + ".json"); err == nil {
		_ = json.Unmarshal(data, &e) // readEntries reports an invalid file
	}
	return e.Ref
}
