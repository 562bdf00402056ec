package peers

import (
	"context"
	"net/netip"
	"slices"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Answers reports whether the kernel of a machine answers within about 3 seconds. It needs root, but no
// Prober.
func Answers(ctx context.Context, address netip.Addr) (bool, error) {
	s, err := openSockets(address.Is6())
	if err != nil {
		return false, err
	}
	defer s.close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range silentAfter {
		s.send(ctx, probe{address: netip.AddrPortFrom(address, nodefacts.KubeletPort), tcp: true}, rumor{})
		poll.Pause(ctx, interval)
		if slices.ContainsFunc(s.answers(), func(a answer) bool { return a.kind == machineAnswers }) {
			return true, nil
		}
	}
	return false, ctx.Err()
}
