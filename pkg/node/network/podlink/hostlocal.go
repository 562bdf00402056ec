package podlink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containernetworking/cni/pkg/invoke"
	"github.com/containernetworking/cni/pkg/skel"
	"github.com/containernetworking/cni/pkg/types"
)

// ownReservations is the directory of host-local for kelp's own network.
const ownReservations = "/run/kelp/cni/kelp"

// hostLocal is the part of the configuration that the IPAM plugin host-local reads.
type hostLocal struct {
	IPAM struct {
		Dir    string `json:"dataDir"`
		Ranges [][1]struct {
			Subnet netip.Prefix `json:"subnet"`
		} `json:"ranges"`
	} `json:"ipam"`
}

// reserve reserves the addresses that the history allows. Without one, it calls the IPAM plugin.
func reserve(ctx context.Context, conf config, args *skel.CmdArgs) (result types.Result, err error) {
	text := args.StdinData
	var ipam hostLocal
	if err := json.Unmarshal(text, &ipam); err != nil && conf.History != "" {
		return nil, fmt.Errorf("decode configuration of host-local: %w", err)
	}
	history := History{File: conf.History, Reserved: filepath.Join(ipam.IPAM.Dir, conf.Name)}
	if history.File == "" {
		return invoke.DelegateAdd(ctx, conf.IPAM.Type, text, nil)
	}
	var cidrs []netip.Prefix
	for _, set := range ipam.IPAM.Ranges {
		cidrs = append(cidrs, set[0].Subnet)
	}
	err = history.assign(cidrs, time.Now(), func(addresses []netip.Addr) error {
		result, err = allocate(args, addresses)
		return err
	})
	return result, err
}

// reservations is the state of host-local.
type reservations struct {
	addresses []netip.Addr
	positions []netip.Addr // the last reserved address of each range
}

func (r reservations) noneSinceBoot() bool { return len(r.positions) == 0 }

// readReservations reads the directory of host-local, which has a file for each address and position.
func readReservations(dir string) (r reservations, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("read reserved addresses: %w", err)
	}
	for _, e := range entries {
		if a, err := netip.ParseAddr(e.Name()); err == nil {
			r.addresses = append(r.addresses, a)
		}
		if !strings.HasPrefix(e.Name(), "last_reserved_ip.") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return r, fmt.Errorf("read last reserved address: %w", err)
		}
		position, _ := netip.ParseAddr(string(text)) // an invalid one is in no range
		r.positions = append(r.positions, position)
	}
	return r, nil
}
