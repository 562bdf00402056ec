package podlink

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/containernetworking/cni/pkg/invoke"
	"github.com/containernetworking/cni/pkg/skel"
	current "github.com/containernetworking/cni/pkg/types/100"
	"github.com/containernetworking/plugins/plugins/ipam/host-local/backend/allocator"
	"github.com/containernetworking/plugins/plugins/ipam/host-local/backend/disk"
)

// withStore opens the files of host-local with its own packages, which saves a process.
func withStore(args *skel.CmdArgs, do func(*allocator.IPAMConfig, *disk.Store) error) error {
	ipam, _, err := allocator.LoadIPAMConfig(args.StdinData, args.Args)
	if err != nil {
		return fmt.Errorf("decode configuration of host-local: %w", err)
	}
	store, err := disk.New(ipam.Name, ipam.DataDir)
	if err != nil {
		return fmt.Errorf("open reserved addresses: %w", err)
	}
	defer store.Close()
	return do(ipam, store)
}

// allocate reserves the addresses, one in each range, or none of them.
func allocate(args *skel.CmdArgs, addresses []netip.Addr) (*current.Result, error) {
	result := &current.Result{CNIVersion: current.ImplementedSpecVersion}
	err := withStore(args, func(ipam *allocator.IPAMConfig, store *disk.Store) error {
		if len(ipam.IPArgs) > 0 {
			return errors.New("a pod cannot request an address in this network")
		}
		result.Routes = ipam.Routes
		for i, address := range addresses {
			from := allocator.NewIPAllocator(&ipam.Ranges[i], store, i)
			reserved, err := from.Get(args.ContainerID, args.IfName, address.AsSlice())
			if err != nil && i > 0 {
				err = errors.Join(err, releaseAll(args, store))
			}
			if err != nil {
				return err
			}
			result.IPs = append(result.IPs, reserved)
		}
		return nil
	})
	return result, err
}

// release frees the addresses of a pod.
func release(ctx context.Context, conf config, args *skel.CmdArgs) error {
	if conf.stripped() {
		return releaseOwn(args)
	}
	if conf.History == "" {
		return invoke.DelegateDel(ctx, conf.IPAM.Type, args.StdinData, nil)
	}
	return withStore(args, func(_ *allocator.IPAMConfig, store *disk.Store) error { return releaseAll(args, store) })
}

func releaseAll(args *skel.CmdArgs, store *disk.Store) error {
	if err := store.Lock(); err != nil {
		return fmt.Errorf("lock reserved addresses: %w", err)
	}
	err := store.ReleaseByID(args.ContainerID, args.IfName)
	return errors.Join(err, store.Unlock())
}
