package backend

import (
	"testing"
	"time"
)

func TestEndpointWithoutResponsesIsAvoidedWhileOthersRespond(t *testing.T) {
	t.Parallel()
	start := time.Now().Add(-10 * time.Second)
	at := func(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }
	serve := func(e *Endpoint) {
		e.asked(at(5))
		e.ended(at(6), true)
	}
	for name, c := range map[string]struct {
		after   func(e, sibling *Endpoint) // e got a request at 0
		avoided bool
	}{
		"it still waits":          {func(_, sibling *Endpoint) { serve(sibling) }, true},
		"the client has given up": {func(e, sibling *Endpoint) { e.ended(at(4), false); serve(sibling) }, true},
		"the client left at once": {func(e, sibling *Endpoint) { e.ended(at(0.1), false); serve(sibling) }, false},
		"it serves others":        {func(e, sibling *Endpoint) { serve(e); serve(sibling) }, false},
		"all are slow":            {func(_, sibling *Endpoint) { sibling.asked(at(1)) }, false},
	} {
		set := &Set{}
		e := newEndpoint(set, "192.0.2.1:80")
		sibling := newEndpoint(set, "192.0.2.2:80")
		set.current.Store(&[]*Endpoint{e, sibling})
		sibling.active.Add(100) // WebSockets
		e.asked(at(0))
		c.after(e, sibling)
		if avoided := set.pick(nil) == sibling; avoided != c.avoided {
			t.Errorf("%s: avoided: %t", name, avoided)
		}
		if e.stalled(at(0).Add(retryStalled + time.Second)) {
			t.Errorf("%s: it never gets a request again", name)
		}
	}
}
