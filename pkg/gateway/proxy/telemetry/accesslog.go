package telemetry

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// AccessLog writes a line of JSON for each request.
type AccessLog struct {
	mu      sync.Mutex
	buffer  *bufio.Writer
	encoder *json.Encoder
}

// entry is a line of the access log.
type entry struct {
	Time      time.Time `json:"time"`
	Client    string    `json:"client"`
	Method    string    `json:"method"`
	Scheme    string    `json:"scheme"`
	Host      string    `json:"host"`
	URI       string    `json:"uri"`
	Protocol  string    `json:"protocol"`
	Status    int       `json:"status"`
	Size      int64     `json:"size"`     // of the body of the response
	Duration  float64   `json:"duration"` // in seconds
	Route     string    `json:"route"`
	Endpoint  string    `json:"endpoint,omitempty"`
	Reason    string    `json:"reason,omitempty"` // of an error of the gateway
	UserAgent string    `json:"userAgent,omitempty"`
	Referer   string    `json:"referer,omitempty"`
}

// NewAccessLog returns an AccessLog. It writes in larger parts: call Flush regularly.
func NewAccessLog(w io.Writer) *AccessLog {
	l := &AccessLog{buffer: bufio.NewWriterSize(w, 64<<10)}
	l.encoder = json.NewEncoder(l.buffer)
	l.encoder.SetEscapeHTML(false)
	return l
}

// newEntry copies what filters can change.
func newEntry(r *http.Request, began time.Time) *entry {
	client, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		client = r.RemoteAddr
	}
	e := &entry{
		Time: began.UTC(), Client: client, Method: r.Method, Scheme: "http", Host: r.Host, URI: r.RequestURI, Protocol: r.Proto,
		UserAgent: r.UserAgent(), Referer: r.Referer(),
	}
	if r.TLS != nil {
		e.Scheme = "https"
	}
	return e
}

func (l *AccessLog) write(r *Recorder, duration time.Duration) {
	e := r.entry
	e.Reason = string(r.reason)
	e.Status, e.Size, e.Duration, e.Route, e.Endpoint = r.status, r.size, duration.Seconds(), r.route.name, r.Endpoint
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.encoder.Encode(e) // there is no other place for the error
}

// Flush writes the lines that are still in memory.
func (l *AccessLog) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.buffer.Flush() // there is no other place for the error
}
