package telemetry

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"golang.org/x/time/rate"
)

const (
	// slowRequest is how long a site may take to begin its response.
	slowRequest = time.Second
	// maxSegment is the length of the longest segment of a path that is not taken for a token.
	maxSegment = 15
	// maxPath and maxSite limit a line, in bytes.
	maxPath, maxSite = 200, 253

	// Each route has one allowance for its failed requests, and one for its slow requests.
	routeEvery, routeBurst = 10 * time.Second, 30
	// All routes together have this one.
	totalEvery, totalBurst = 200 * time.Millisecond, 300
)

// TroubleLog writes a line of JSON for failed and slow requests, at a bounded rate. A line has nothing that
// identifies a visitor.
type TroubleLog struct {
	total *rate.Limiter
	// waiting keeps requests from waiting for the output, which nobody reads while kelp is stopped.
	waiting chan trouble
}

type trouble struct {
	Time     time.Time `json:"time"`
	Kind     string    `json:"request"` // failed or slow
	Site     string    `json:"site"`
	Path     string    `json:"path"`
	Status   int       `json:"status"`
	Duration float64   `json:"duration"` // in seconds
	Route    string    `json:"route"`
	Reason   string    `json:"reason,omitempty"`
	// Omitted counts the requests of this kind and route since the last line.
	Omitted int `json:"omitted,omitempty"`
}

// allowance limits the lines of one kind and route.
type allowance struct {
	mu      sync.Mutex
	limiter *rate.Limiter
	omitted int
}

// LogTroubles makes the metrics log failed and slow requests. Call it before the first request, and run the result.
func (m *Metrics) LogTroubles() *TroubleLog {
	m.troubles = &TroubleLog{total: rate.NewLimiter(rate.Every(totalEvery), totalBurst), waiting: make(chan trouble, totalBurst)}
	return m.troubles
}

// Run writes the lines until ctx is done and none is left.
func (l *TroubleLog) Run(ctx context.Context, w io.Writer) {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	for ctx.Err() == nil || len(l.waiting) > 0 {
		select {
		case line := <-l.waiting:
			_ = encoder.Encode(line) // there is no other place for the error
		case <-ctx.Done():
		}
	}
}

func (l *TroubleLog) note(r *Recorder, duration time.Duration) {
	kind, allowed := "failed", &r.route.failed
	if r.status < http.StatusInternalServerError {
		if r.wait < slowRequest {
			return
		}
		kind, allowed = "slow", &r.route.slow
	}
	allowed.mu.Lock()
	defer allowed.mu.Unlock()
	if allowed.limiter == nil {
		allowed.limiter = rate.NewLimiter(rate.Every(routeEvery), routeBurst)
	}
	if !allowed.limiter.Allow() || !l.total.Allow() {
		allowed.omitted++
		return
	}
	line := trouble{
		Time: r.began.UTC(), Kind: kind, Site: r.host[:min(len(r.host), maxSite)], Path: withoutTokens(r.path), Status: r.status,
		Duration: duration.Round(time.Millisecond).Seconds(), Route: r.route.name, Reason: string(r.reason), Omitted: allowed.omitted,
	}
	select {
	case l.waiting <- line:
		allowed.omitted = 0
	default:
		allowed.omitted++
	}
}

// requestedPath is the path of a request before any step has changed it.
type requestedPath struct{ plain, raw string }

// withoutTokens replaces each long segment with a star. An escaped slash does not end a segment.
func withoutTokens(p requestedPath) string {
	var short strings.Builder
	escaped := cmp.Or(p.raw, (&url.URL{Path: p.plain}).EscapedPath())
	for segment := range strings.SplitSeq(strings.TrimPrefix(escaped, "/"), "/") {
		if plain, err := url.PathUnescape(segment); err != nil || utf8.RuneCountInString(plain) > maxSegment {
			segment = "*"
		}
		if short.Len()+len(segment) >= maxPath {
			return short.String() + "/..."
		}
		short.WriteString("/" + segment)
	}
	return short.String()
}
