package observe

import (
	"context"
	"errors"
	"net"
)

// compareOutsideDNS returns the error of the cluster DNS for names outside the cluster, if the host
// resolves them, and otherwise "". It asks for the servers of the root zone, which every resolver has
// in its cache, and which tell nothing about this machine.
func compareOutsideDNS(ctx context.Context, host, cluster *net.Resolver) string {
	if lookupRoot(ctx, host) != nil || lookupRoot(ctx, cluster) == nil {
		return ""
	}
	// The first query can be slow: CoreDNS has yet to find a server that responds.
	err := lookupRoot(ctx, cluster)
	if err == nil || ctx.Err() != nil {
		return ""
	}
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return e.Err // without the address, which is that of the host's resolver
	}
	return err.Error()
}

func lookupRoot(ctx context.Context, r *net.Resolver) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	_, err := r.LookupNS(ctx, ".")
	if e, ok := errors.AsType[*net.DNSError](err); ok && e.IsNotFound {
		return nil // a resolver for private zones has responded
	}
	return err
}
