package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/containernetworking/cni/pkg/skel"
	"github.com/containernetworking/cni/pkg/version"

	"github.com/kelp-project/kelp/scripts/modules/cni/bandwidth"
	"github.com/kelp-project/kelp/scripts/modules/cni/bridge"
	"github.com/kelp-project/kelp/scripts/modules/cni/firewall"
	"github.com/kelp-project/kelp/scripts/modules/cni/hostlocal"
	"github.com/kelp-project/kelp/scripts/modules/cni/loopback"
	"github.com/kelp-project/kelp/scripts/modules/cni/podlink"
	"github.com/kelp-project/kelp/scripts/modules/cni/portmap"
)

// kelp does not use bridge and firewall. They are for other networks that users configure.
var plugins = map[string]func(){
	"bandwidth":  bandwidth.Main,
	"bridge":     bridge.Main,
	"firewall":   firewall.Main,
	"host-local": hostlocal.Main,
	"kelp-ptp":   kelpPTP,
	"loopback":   loopback.Main,
	"portmap":    portmap.Main,
}

func main() {
	name := filepath.Base(os.Args[0])
	run, ok := plugins[name]
	if !ok {
		fmt.Fprintf(os.Stderr, "unknown CNI plugin %q\n", name)
		os.Exit(1)
	}
	run()
}

// kelpPTP connects pods to their node.
func kelpPTP() {
	skel.PluginMainFuncs(podlink.Plugin(), version.PluginSupports("1.0.0"), "kelp-ptp connects pods to their node")
}
