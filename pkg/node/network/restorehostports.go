package network

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/containerd/log"
	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/invoke"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/netevents"
)

// hostPortTable is the nftables table of the CNI plugin portmap, which never deletes it.
const hostPortTable = "cni_hostport"

// hostPortChain has a rule for each host port, and portInterface is where it leads in the pod.
const hostPortChain, portInterface = "hostports", "eth0"

// restoreHostPorts sets the rules for the host ports of pods again when another program has deleted
// them, also while kelp was stopped, until ctx ends. Reserved is the directory of the CNI plugin
// host-local.
func restoreHostPorts(ctx context.Context, plugins, reserved string) {
	err := restoreOnDamage(ctx, unix.NETLINK_NETFILTER, []uint{unix.NFNLGRP_NFTABLES}, hostPortsDeleted, func() {
		err := mapHostPorts(ctx, filepath.Join(plugins, "portmap"), reserved)
		if err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).Warn("failed to restore rules of host ports")
		}
	})
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to watch rules of host ports; they are not restored when another program removes them")
	}
}

func hostPortsDeleted(m syscall.NetlinkMessage) bool {
	switch m.Header.Type {
	case unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_DELTABLE:
		return string(netevents.Attribute(m, nl.SizeofNfgenmsg, unix.NFTA_TABLE_NAME)) == hostPortTable+"\x00"
	case unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_DELRULE:
		table := netevents.Attribute(m, nl.SizeofNfgenmsg, unix.NFTA_RULE_TABLE)
		chain := netevents.Attribute(m, nl.SizeofNfgenmsg, unix.NFTA_RULE_CHAIN)
		return string(table) == hostPortTable+"\x00" && string(chain) == hostPortChain+"\x00"
	}
	return m.Header.Type == netevents.Lost
}

// attachment is what the CNI library of containerd stores about a pod's interface.
type attachment struct {
	Config         []byte          `json:"config"` // of the network when the pod was created
	NetNS          string          `json:"netns"`
	Result         json.RawMessage `json:"result"`
	CapabilityArgs portMappings    `json:"capabilityArgs"`
}

type portMappings struct {
	PortMappings []json.RawMessage `json:"portMappings"`
}

// readAttachment reads the cache of containerd, or that of Multus if it has called kelp's plugin.
func readAttachment(sandbox string) (a attachment, err error) {
	name := filepath.Join("results", networkName+"-"+sandbox+"-"+portInterface)
	text, err := os.ReadFile(filepath.Join(libcni.CacheDir, name))
	if errors.Is(err, os.ErrNotExist) {
		text, err = os.ReadFile(filepath.Join(libcni.CacheDir, "multus", name))
	}
	if err != nil {
		return a, err
	}
	err = json.Unmarshal(text, &a)
	return a, err
}

// portmapInput returns the input of the CNI plugin portmap, as the CNI library builds it.
func (a attachment) portmapInput() ([]byte, error) {
	list, err := libcni.ConfListFromBytes(a.Config)
	if err != nil {
		return nil, err
	}
	plugins, err := withOptional(list.Plugins)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(plugins, func(p *libcni.PluginConfig) bool { return p.Network.Type == "portmap" })
	if i < 0 {
		return nil, errors.New("its network has no plugin portmap")
	}
	plugin, err := libcni.InjectConf(plugins[i], map[string]any{"name": list.Name, "cniVersion": list.CNIVersion, "runtimeConfig": a.CapabilityArgs, "prevResult": a.Result})
	if err != nil {
		return nil, err
	}
	return plugin.Bytes, nil
}

// withOptional adds the plugins that kelp-ptp runs. Pods of format 4 have them in the list itself.
func withOptional(plugins []*libcni.PluginConfig) ([]*libcni.PluginConfig, error) {
	all := slices.Clone(plugins)
	for _, p := range plugins {
		if p.Network.Type != "kelp-ptp" {
			continue
		}
		var own struct {
			Optional []json.RawMessage `json:"optional"`
		}
		if err := json.Unmarshal(p.Bytes, &own); err != nil {
			return nil, err
		}
		for _, text := range own.Optional {
			plugin, err := libcni.NetworkPluginConfFromBytes(text)
			if err != nil {
				return nil, err
			}
			all = append(all, plugin)
		}
	}
	return all, nil
}

// mapHostPorts restores the rules of each pod with host ports that lacks some.
func mapHostPorts(ctx context.Context, portmap, reserved string) error {
	pods, err := podAddresses(reserved)
	if err != nil {
		return err
	}
	var failed []error
	done := map[string]bool{}
	for address, sandbox := range pods {
		a, err := readAttachment(sandbox)
		if err != nil || done[sandbox] || len(a.CapabilityArgs.PortMappings) == 0 {
			continue // without the file, the pod is being created or deleted
		}
		done[sandbox] = true
		if err := a.restore(ctx, portmap, sandbox, filepath.Join(reserved, address.String())); err != nil {
			failed = append(failed, fmt.Errorf("map host ports of pod sandbox %s: %w", sandbox, err))
		}
	}
	return errors.Join(failed...)
}

// restore runs portmap as at the start of the pod, unless the pod has its rules.
func (a attachment) restore(ctx context.Context, portmap, sandbox, reservation string) error {
	input, err := a.portmapInput()
	if err != nil {
		return err
	}
	run := func(command string) error {
		args := &invoke.Args{Command: command, ContainerID: sandbox, NetNS: a.NetNS, IfName: portInterface, Path: filepath.Dir(portmap)}
		return invoke.ExecPluginWithoutResult(ctx, portmap, input, args, nil)
	}
	if err := run("CHECK"); err == nil {
		return nil
	}
	if err := run("DEL"); err != nil { // ADD does not replace rules
		return err
	}
	err = run("ADD")
	if _, gone := os.Stat(reservation); errors.Is(gone, os.ErrNotExist) {
		return run("DEL") // the pod was deleted meanwhile
	}
	return err
}
