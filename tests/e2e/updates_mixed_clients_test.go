//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// errBroken marks a fault that no reboot excuses.
var errBroken = errors.New("a promise is broken")

// outsideClient uses one application through each server, from another machine.
type outsideClient struct {
	name    string
	request func(context.Context, *scenario.Server) error
	// mayFail is the number of servers through which the application need not work at the moment.
	mayFail atomic.Int32
}

// run sends a round of requests in each second until the end of the test.
func (c *outsideClient) run(t *testing.T, cluster *mixedCluster) {
	var rounds, excused, failed int
	for ticks := time.Tick(time.Second); ; <-ticks {
		before := c.mayFail.Load()
		faults := c.round(t.Context(), cluster.servers)
		if t.Context().Err() != nil {
			break
		}
		rounds++
		isBroken := errors.Is(errors.Join(faults...), errBroken)
		allowed := max(before, c.mayFail.Load())
		if len(faults) > int(allowed) {
			// A machine can begin its reboot before the test has read that from the request.
			allowed = cluster.excusedServers(c, cluster.newestRequest(t.Context()))
		}
		if !isBroken && len(faults) <= int(allowed) {
			excused += len(faults)
			continue
		}
		failed++
		if failed <= 10 {
			t.Errorf("%s %s: %v", time.Now().Format(time.TimeOnly), c.name, faults)
		}
	}
	t.Logf("%s: %d of %d rounds have failed, and %d requests were lost to the reboot of a machine", c.name, failed, rounds, excused)
}

func (c *outsideClient) round(ctx context.Context, servers []*scenario.Server) []error {
	ctx, cancel := context.WithTimeout(ctx, scenario.Soon/2)
	defer cancel()
	faults := make([]error, len(servers))
	var requests sync.WaitGroup
	for i, s := range servers {
		requests.Go(func() {
			if err := c.request(ctx, s); err != nil {
				faults[i] = fmt.Errorf("through %s: %w", s.Name, err)
			}
		})
	}
	requests.Wait()
	return slices.DeleteFunc(faults, func(err error) bool { return err == nil })
}

// fetchMixedPage returns the response of the site name.example.com. The user can be empty.
func fetchMixedPage(ctx context.Context, s *scenario.Server, name, user string) (status int, page string, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Address+"/", nil)
	if err != nil {
		return 0, "", err
	}
	request.Host = name + ".example.com"
	if user != "" {
		request.SetBasicAuth(user, "secret")
	}
	response, err := (&http.Transport{DialContext: scenario.Env.Lab.Dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response.StatusCode, strings.TrimSpace(string(body)), err
}

// visitorOf returns a client for a site whose page is its name.
func visitorOf(name, user string) *outsideClient {
	return &outsideClient{name: "the site " + name, request: func(ctx context.Context, s *scenario.Server) error {
		status, page, err := fetchMixedPage(ctx, s, name, user)
		if err == nil && page != name {
			return fmt.Errorf("status %d: %.100q", status, page)
		}
		return err
	}}
}

// askWithoutLogin expects that the private site asks for a password.
func askWithoutLogin(ctx context.Context, s *scenario.Server) error {
	status, page, err := fetchMixedPage(ctx, s, "private", "")
	switch {
	case page == "private":
		return fmt.Errorf("%w: the page was served without a login", errBroken)
	case err == nil && status != http.StatusUnauthorized:
		return fmt.Errorf("status %d: %.100q", status, page)
	}
	return err
}

// readBudget expects that the disruption budget has the pods that it asks for.
func (c *aloneCluster) readBudget(ctx context.Context, s *scenario.Server) error {
	budgets := c.apis[slices.Index(c.servers, s)].Resource(policyv1.SchemeGroupVersion.WithResource("poddisruptionbudgets"))
	list, err := budgets.Namespace("default").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil // the API may be away while its server restarts, and the other servers are asked, too
	}
	all, err := apis.DecodeAll[policyv1.PodDisruptionBudget](list.Items)
	if err == nil && all[0].Status.CurrentHealthy < 2 {
		return fmt.Errorf("%w: the budget has %d healthy pods", errBroken, all[0].Status.CurrentHealthy)
	}
	return err
}

// The packets of MQTT 3.1.1 for a session without a name, and for the retained message "kept" of the topic "t".
const (
	mqttConnect, mqttConnected    = "\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00", "\x20\x02\x00\x00"
	mqttPublish, mqttPublished    = "\x33\x09\x00\x01t\x00\x01kept", "\x40\x02\x00\x01"
	mqttSubscribe, mqttSubscribed = "\x82\x06\x00\x01\x00\x01t\x00", "\x90\x03\x00\x01\x00"
	mqttRetained                  = "\x31\x07\x00\x01tkept"
)

// askBroker opens a session, sends a packet, and compares the response.
func askBroker(ctx context.Context, s *scenario.Server, packet, want string) error {
	conn, err := scenario.Env.Lab.Dial(ctx, "tcp", net.JoinHostPort(s.Address, "1883"))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := io.WriteString(conn, mqttConnect+packet); err != nil {
		return err
	}
	var got bytes.Buffer
	want = mqttConnected + want
	if _, err := io.CopyN(&got, conn, int64(len(want))); got.String() != want {
		return fmt.Errorf("the broker has sent %q, want %q: %v", &got, want, err)
	}
	return nil
}

func readRetainedMessage(ctx context.Context, s *scenario.Server) error {
	return askBroker(ctx, s, mqttSubscribe, mqttSubscribed+mqttRetained)
}
