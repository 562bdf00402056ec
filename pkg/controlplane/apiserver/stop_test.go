package apiserver

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestsContinueUntilTheAddressesAreWithdrawn(t *testing.T) {
	t.Parallel()
	for _, succeeds := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := newNopListener(nil, func() {})
			ctx, stop := context.WithCancel(t.Context())
			requests, cancel := requestContext(ctx, l)
			defer cancel()
			stop()
			<-time.After(2 * stopGrace)
			if requests.Err() != nil {
				t.Error("the API has ended while upstream needs it")
			}
			if succeeds {
				l.close()
			} else {
				<-time.After(withdrawGrace)
			}
			synctest.Wait()
			if requests.Err() == nil {
				t.Errorf("requests continue; the addresses were withdrawn: %t", succeeds)
			}
		})
	}
}
