package main

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/gateway/proxy"
)

// heapGrowth is the size in percent to which the heap grows before a garbage collection. The heap of
// an idle gateway has a few megabytes, so larger steps cost little memory and save processor time.
const heapGrowth = 400

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// tuneRuntime changes defaults of Go, unless the user has set their variables or a CPU limit.
func tuneRuntime() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(heapGrowth)
	}
	// Leave a processor to the backends. With a thread on each one, the slowest requests wait for
	// the next tick of the kernel's scheduler: on two processors, p99 is 4 ms instead of 1.5.
	if n := runtime.NumCPU(); os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) == n {
		runtime.GOMAXPROCS(max(n-1, 1))
	}
}

// prefixes defines a flag for CIDRs.
func prefixes(name, usage string, into *[]netip.Prefix) {
	flag.Func(name, usage, func(text string) error {
		p, err := netip.ParsePrefix(text)
		*into = append(*into, p)
		return err
	})
}

func run(ctx context.Context) error {
	disableProbes := flag.Bool("disable-probes", false, "do not probe endpoints that do not respond")
	accessLog := flag.Bool("access-log", false, "write a line of JSON to the standard output for each request")
	var options proxy.Options
	prefixes("trusted-proxies", "`CIDR` of a proxy from which the gateway accepts X-Forwarded headers; can be repeated", &options.TrustedProxies)
	prefixes("proxy-protocol", "`CIDR` of a load balancer from which the gateway accepts the PROXY protocol; can be repeated", &options.ProxyProtocol)
	prefixes("cluster-networks", "`CIDR` of pods or Services, to which Services of type ExternalName cannot lead; can be repeated", &options.ClusterNetworks)
	flag.Parse()
	config, err := rest.InClusterConfig()
	if err != nil {
		return fmt.Errorf("read credentials of the pod: %w", err)
	}
	tuneRuntime()
	options.API, options.Goodbye = config, proxy.Goodbye
	options.DisableProbes = *disableProbes
	if *accessLog {
		options.AccessLog = os.Stdout
	} else {
		options.TroubleLog = os.Stdout
	}
	return proxy.Run(ctx, options)
}
