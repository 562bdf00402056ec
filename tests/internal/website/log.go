package website

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// slow is the duration from which a request counts as disturbed. A lost SYN costs that much.
const slow = time.Second

// Request is what became of one request.
type Request struct {
	Sent time.Time
	Took time.Duration
	Node string // that served it
	Err  error
}

// Log has requests in the order in which they were sent.
type Log []Request

func (l Log) filter(keep func(Request) bool) Log {
	return slices.DeleteFunc(slices.Clone(l), func(r Request) bool { return !keep(r) })
}

// Since returns the requests that ended after a time.
func (l Log) Since(t time.Time) Log {
	return l.filter(func(r Request) bool { return r.Sent.Add(r.Took).After(t) })
}

// Failed returns the requests that did not get their page.
func (l Log) Failed() Log { return l.filter(func(r Request) bool { return r.Err != nil }) }

// WrongPages returns the requests that got the page of another site.
func (l Log) WrongPages() Log {
	return l.filter(func(r Request) bool { return errors.Is(r.Err, ErrWrongPage) })
}

// CheckLast returns an error unless the last n requests got their page.
func (l Log) CheckLast(n int) error {
	if len(l) < n {
		return fmt.Errorf("only %d of %d requests have ended", len(l), n)
	}
	if failed := l[len(l)-n:].Failed(); len(failed) > 0 {
		return fmt.Errorf("%d of the last %d requests failed: %w", len(failed), n, failed[0].Err)
	}
	return nil
}

// Outage is what a visitor saw of a fault.
type Outage struct {
	Requests int `json:"requests"`
	Failed   int `json:"failed"`
	// Seconds is the time in which the requests were sent, from the first to the last failed or slow one.
	Seconds float64 `json:"seconds"`
	// Slowest is the longest wait for a page that arrived.
	Slowest float64 `json:"slowestSeconds"`
}

// Outage sums up the requests.
func (l Log) Outage() Outage {
	o := Outage{Requests: len(l), Failed: len(l.Failed())}
	if bad := l.filter(func(r Request) bool { return r.Err != nil || r.Took >= slow }); len(bad) > 0 {
		o.Seconds = (bad[len(bad)-1].Sent.Sub(bad[0].Sent) + interval).Seconds()
	}
	for _, r := range l {
		if r.Err == nil {
			o.Slowest = max(o.Slowest, r.Took.Seconds())
		}
	}
	return o
}

// String returns the text for a cell of a table.
func (o Outage) String() string {
	switch {
	case o.Requests == 0:
		return "not measured"
	case o.Seconds == 0:
		return "no failed or slow request"
	case o.Failed == 0:
		return fmt.Sprintf("%.1f s; none failed, the slowest took %.1f s", o.Seconds, o.Slowest)
	}
	return fmt.Sprintf("%.1f s; %d failed", o.Seconds, o.Failed)
}
