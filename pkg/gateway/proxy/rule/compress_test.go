package rule

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// compressed returns a handler behind the step that compresses.
func compressed(options routing.Compress, handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{w: w, r: r}
		defer x.finish()
		compress(&options)(x)
		handler(x.w, r)
	}
}

func gunzip(t *testing.T, body io.Reader) io.Reader {
	t.Helper()
	plain, err := gzip.NewReader(body)
	if err != nil {
		t.Fatal(err)
	}
	return plain
}

func TestOnlySuitableResponsesAreCompressed(t *testing.T) {
	t.Parallel()
	const text, etag = "0123456789", `"v1"`
	html := []string{"text/html"}
	for name, c := range map[string]struct {
		options                routing.Compress
		method, accept, header string
		status                 int
		gzip, vary             bool
	}{
		"minimum size":    {options: routing.Compress{MinSize: 10}, gzip: true, vary: true},
		"too small":       {options: routing.Compress{MinSize: 11}},
		"unknown size":    {options: routing.Compress{MinSize: 11}, header: "Content-Length:", gzip: true, vary: true},
		"included type":   {options: routing.Compress{Types: html}, gzip: true, vary: true},
		"other type":      {options: routing.Compress{Types: html}, header: "Content-Type:text/css"},
		"excluded type":   {options: routing.Compress{ExcludedTypes: html}},
		"no type":         {options: routing.Compress{Types: []string{"text/plain"}}, header: "Content-Type:"},
		"gRPC":            {header: "Content-Type:application/grpc+proto"},
		"already encoded": {header: "Content-Encoding:br"},
		"range":           {status: http.StatusPartialContent},
		"HEAD":            {method: http.MethodHead, vary: true},
		"other encodings": {accept: "zstd, br, *", vary: true},
		"weight 0":        {accept: "gzip; q=0.0", vary: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := httptest.NewRequestWithContext(t.Context(), c.method, site, nil)
			r.Header.Set("Accept-Encoding", cmp.Or(c.accept, "zstd, gzip"))
			got := httptest.NewRecorder()
			compressed(c.options, func(w http.ResponseWriter, _ *http.Request) {
				for _, line := range []string{"Content-Type:Text/HTML; charset=utf-8", "Content-Length:10", "Accept-Ranges:bytes", "ETag:" + etag, c.header} {
					key, value, _ := strings.Cut(line, ":")
					w.Header().Set(key, value)
				}
				w.WriteHeader(cmp.Or(c.status, http.StatusOK))
				_, _ = io.WriteString(w, text)
			})(got, r)
			h := got.Result().Header
			for key, correct := range map[string]bool{
				"Content-Encoding": (h.Get("Content-Encoding") == "gzip") == c.gzip,
				"Content-Length":   (h.Get("Content-Length") == "") == c.gzip,
				"Accept-Ranges":    (h.Get("Accept-Ranges") == "") == c.gzip,
				"Vary":             (h.Get("Vary") == "Accept-Encoding") == c.vary,
				"ETag":             h.Get("ETag") == etag,
			} {
				if !correct {
					t.Errorf("%s is %q", key, h.Get(key))
				}
			}
			var body io.Reader = got.Body
			if c.gzip {
				body = gunzip(t, body)
			}
			if plain, err := io.ReadAll(body); err != nil || string(plain) != text {
				t.Errorf("the body is %q: %v", plain, err)
			}
		})
	}
}

func TestCompressedStreamSendsHeadersAndEventsAtOnce(t *testing.T) {
	t.Parallel()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, site, nil)
	r.Header.Set("Accept-Encoding", "gzip")
	got := httptest.NewRecorder()
	compressed(routing.Compress{MinSize: 1024}, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		if err := http.NewResponseController(w).Flush(); err != nil || !got.Flushed {
			t.Errorf("the headers wait for the first event: %v", err)
		}
		const event = "data: 1\n"
		_, _ = io.WriteString(w, event)
		_ = http.NewResponseController(w).Flush()
		if line, err := bufio.NewReader(gunzip(t, got.Body)).ReadString('\n'); line != event {
			t.Errorf("the client has %q before the end of the stream: %v", line, err)
		}
	})(got, r)
}

func TestUpgradesAreNotCompressed(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(compressed(routing.Compress{}, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "websocket")
		w.WriteHeader(http.StatusSwitchingProtocols)
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "frame")
	}))
	defer server.Close()
	response, err := server.Client().Get(server.URL) // it accepts gzip
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if string(body) != "frame" || response.Header.Get("Content-Encoding") != "" {
		t.Errorf("got %q with %v: %v", body, response.Header, err)
	}
}
