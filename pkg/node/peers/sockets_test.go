package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/tests/need"
)

func TestKernelAnswersEchoRequests(t *testing.T) {
	t.Parallel()
	for _, a := range []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()} {
		t.Run(a.String(), func(t *testing.T) {
			l, err := net.Listen("tcp", netip.AddrPortFrom(a, 0).String())
			if err != nil {
				need.Missing(t, "needs the address %s: %v", a, err)
			}
			defer l.Close()
			s, err := openSockets(a.Is6())
			if errors.Is(err, os.ErrPermission) {
				need.Missing(t, "needs an ICMP socket: %v", err)
			} else if err != nil {
				t.Fatal(err)
			}
			defer s.close()
			own := rumor{valid: true, avoided: []nodeID{idOf("worker")}}
			s.send(t.Context(), probe{address: netip.MustParseAddrPort(l.Addr().String())}, own)
			var got []answer
			if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
				got = append(got, s.answers()...)
				replied := slices.ContainsFunc(got, func(x answer) bool { return x.kind == machineAnswers && x.node == a })
				told := slices.ContainsFunc(got, func(x answer) bool { return x.kind == kelpSpeaks && x.node == a && reflect.DeepEqual(x.rumor, own) })
				if !replied || !told {
					return fmt.Errorf("received %+v, want the request and its reply", got)
				}
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestNudgeTellsProgramFromItsKernel(t *testing.T) {
	t.Parallel()
	running := httptest.NewServer(http.NotFoundHandler())
	defer running.Close()
	frozen := httptest.NewUnstartedServer(nil)
	defer frozen.Close()
	for server, want := range map[*httptest.Server]answerKind{running: programRuns, frozen: programIsMute} {
		if got, connected := nudge(t.Context(), netip.MustParseAddrPort(server.Listener.Addr().String())); got != want || !connected {
			t.Errorf("the answer is %d, want %d; connected: %t", got, want, connected)
		}
	}
}
