// Command network runs the network component of kelp as a separate process, for comparisons.
package main

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"syscall"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/network"
)

func main() {
	name := flag.String("node", "", "name of the node")
	ip := flag.String("ip", "", "address of the node")
	kubeconfig := flag.String("kubeconfig", "", "path of the kubeconfig")
	dir := flag.String("data-dir", "", "directory for the CNI configuration, in agent/cni/net.d")
	flag.Parse()
	if err := run(*name, *ip, *kubeconfig, *dir); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(name, ip, kubeconfig, dir string) error {
	address, err := netip.ParseAddr(ip)
	if err != nil {
		return fmt.Errorf("parse address of the node: %w", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	cfg := config.Default()
	cfg.DataDir, cfg.Node.Name, cfg.Node.IPs = dir, name, []netip.Addr{address}
	return network.New(cfg, network.Inputs{Kubeconfig: kubeconfig, NFTables: true}).Run(ctx)
}
