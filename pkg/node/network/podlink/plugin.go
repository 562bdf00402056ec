package podlink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/containernetworking/cni/pkg/invoke"
	"github.com/containernetworking/cni/pkg/skel"
	"github.com/containernetworking/cni/pkg/types"
	current "github.com/containernetworking/cni/pkg/types/100"
)

// Plugin returns the commands of the CNI plugin kelp-ptp.
func Plugin() skel.CNIFuncs { return skel.CNIFuncs{Add: add, Del: del, Check: check} }

// config is the configuration of the plugin.
type config struct {
	types.PluginConf
	MTU int `json:"mtu"`
	// History is the file of the History. Without it, the IPAM plugin chooses the addresses.
	History string `json:"history"`
	// Optional has the configurations of the plugins that run only for some pods.
	Optional []json.RawMessage `json:"optional"`
	// RuntimeConfig has what the pod asks for, by capability.
	RuntimeConfig map[string]json.RawMessage `json:"runtimeConfig"`
}

func parse(text []byte) (config, error) {
	var c config
	if err := json.Unmarshal(text, &c); err != nil {
		return c, fmt.Errorf("decode CNI configuration: %w", err)
	}
	return c, nil
}

func add(args *skel.CmdArgs) error {
	conf, err := parse(args.StdinData)
	if err != nil {
		return err
	}
	ctx := context.Background()
	reserved, err := reserve(ctx, conf, args)
	if err != nil {
		return fmt.Errorf("reserve addresses: %w", err)
	}
	connected, err := connect(args, conf.MTU, reserved)
	if err != nil {
		return errors.Join(err, release(ctx, conf, args))
	}
	result, err := conf.addOptional(ctx, connected)
	if err != nil {
		return err
	}
	return types.PrintResult(result, conf.CNIVersion)
}

// connect creates the link with the addresses that the IPAM plugin has reserved.
func connect(args *skel.CmdArgs, mtu int, reserved types.Result) (*current.Result, error) {
	result, err := current.NewResultFromResult(reserved)
	if err != nil {
		return nil, fmt.Errorf("decode reserved addresses: %w", err)
	}
	link := Link{Sandbox: args.ContainerID, Interface: args.IfName, MTU: mtu}
	for _, ip := range result.IPs {
		pod, ok := netip.AddrFromSlice(ip.Address.IP)
		gateway, known := netip.AddrFromSlice(ip.Gateway)
		if !ok || !known {
			return nil, fmt.Errorf("reserved address %s has no gateway", &ip.Address)
		}
		link.Addresses = append(link.Addresses, Address{Pod: pod.Unmap(), Gateway: gateway.Unmap()})
		ip.Address.Mask = net.CIDRMask(pod.Unmap().BitLen(), pod.Unmap().BitLen())
		ip.Interface = current.Int(1)
	}
	if err := Create(args.Netns, link); err != nil {
		return nil, err
	}
	// The next plugins need the interface on the node.
	result.Interfaces = []*current.Interface{{Name: Name(args.ContainerID)}, {Name: args.IfName, Sandbox: args.Netns}}
	return result, nil
}

// del removes the link before it releases the addresses, so that the next pod with the same
// addresses has the only route.
func del(args *skel.CmdArgs) error {
	conf, err := parse(args.StdinData)
	if err != nil {
		return err
	}
	ctx := context.Background()
	if err := Remove(args.ContainerID); err != nil {
		return err
	}
	unreleased := release(ctx, conf, args)
	if unreleased != nil {
		unreleased = fmt.Errorf("release addresses: %w", unreleased)
	}
	if conf.stripped() {
		conf.Optional = optionalOfStripped
	}
	// These come last, because kelp restores the host ports of a pod that has addresses. They also run
	// after a failure, because Multus does not repeat a deletion.
	return errors.Join(unreleased, conf.runOptional(ctx, invoke.DelegateDel))
}

func check(args *skel.CmdArgs) error {
	conf, err := parse(args.StdinData)
	if err != nil {
		return err
	}
	if _, err := net.InterfaceByName(Name(args.ContainerID)); err != nil {
		return fmt.Errorf("find interface of the pod: %w", err)
	}
	if err := invoke.DelegateCheck(context.Background(), conf.IPAM.Type, args.StdinData, nil); err != nil {
		return fmt.Errorf("check addresses: %w", err)
	}
	return conf.runOptional(context.Background(), invoke.DelegateCheck)
}
