package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// responders returns the MAC addresses that respond to arping or ndisc6 on a host.
func responders(ctx context.Context, from *Server, address string) ([]string, error) {
	command := "arping -r -c 1 -W 0.5 -i host0 " + address
	if strings.Contains(address, ":") {
		command = "ndisc6 --quiet --multiple --retry=1 --wait=500 " + address + " host0"
	}
	out, err := from.Shell(ctx, command)
	return slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ToLower(out)))), err
}

// MAC returns the MAC address of the host.
func (s *Server) MAC(t *testing.T) string { return s.MustShell(t, "cat /sys/class/net/host0/address") }

// AwaitResponder waits until exactly one machine responds for an address, and it is one of these.
func AwaitResponder(t *testing.T, from *Server, address string, among ...*Server) (holder *Server) {
	t.Helper()
	hosts.Eventually(t, 2*Soon, "one machine has "+address, func(ctx context.Context) error {
		macs, err := responders(ctx, from, address)
		i := slices.IndexFunc(among, func(s *Server) bool { return slices.Equal(macs, []string{s.MAC(t)}) })
		if i < 0 {
			return errors.Join(fmt.Errorf("%v respond", macs), err)
		}
		holder = among[i]
		return nil
	})
	return holder
}
