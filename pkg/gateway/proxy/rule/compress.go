package rule

import (
	"compress/gzip"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/gzhttp/writer"
	"github.com/klauspost/compress/gzhttp/writer/gzkp"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func compress(c *routing.Compress) step {
	return func(x *exchange) bool {
		w := &compressing{ResponseWriter: x.w, options: c, accepted: x.r.Method != http.MethodHead && acceptsGzip(x.r.Header)}
		x.w, x.after = w, append(x.after, w.close)
		return true
	}
}

func acceptsGzip(h http.Header) bool {
	for coding := range strings.SplitSeq(strings.Join(h["Accept-Encoding"], ","), ",") {
		name, weight, weighted := strings.Cut(strings.ReplaceAll(coding, " ", ""), ";q=")
		if strings.EqualFold(name, "gzip") {
			return !weighted || strings.Trim(weight, "0.") != ""
		}
	}
	return false
}

// compressing is a response that is compressed if its headers allow it.
//
// Upstream (klauspost/compress 1.20): gzhttp.NewWrapper holds back the headers until the body starts,
// also after a flush, so the client of an idle stream would wait. Only gzhttp's pooled writers are used.
// Remove it when the wrapper passes TestCompressedStreamSendsHeadersAndEventsAtOnce.
type compressing struct {
	http.ResponseWriter
	options  *routing.Compress
	accepted bool
	gzip     writer.GzipWriter // or nil
}

func (c *compressing) suitable(h http.Header, status int) bool {
	kind, _, _ := strings.Cut(strings.ToLower(h.Get("Content-Type")), ";")
	size, unknown := strconv.Atoi(h.Get("Content-Length"))
	whole := status >= http.StatusOK && status != http.StatusNoContent && status != http.StatusPartialContent && status != http.StatusNotModified
	included := len(c.options.Types) == 0 || slices.Contains(c.options.Types, kind)
	excluded := slices.Contains(c.options.ExcludedTypes, kind) || strings.HasPrefix(kind, "application/grpc")
	small := unknown == nil && size < c.options.MinSize
	return whole && included && !excluded && !small && h.Get("Content-Encoding") == ""
}

// WriteHeader implements http.ResponseWriter.
func (c *compressing) WriteHeader(status int) {
	if h := c.Header(); c.suitable(h, status) {
		h.Add("Vary", "Accept-Encoding")
		if c.accepted {
			h.Set("Content-Encoding", "gzip")
			h.Del("Content-Length")
			h.Del("Accept-Ranges")
			c.gzip = gzkp.NewWriter(c.ResponseWriter, gzip.DefaultCompression)
		}
	}
	c.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (c *compressing) Write(p []byte) (int, error) {
	if c.gzip != nil {
		return c.gzip.Write(p)
	}
	return c.ResponseWriter.Write(p)
}

// FlushError sends what has been written, for http.ResponseController.
func (c *compressing) FlushError() error {
	if c.gzip != nil {
		if err := c.gzip.Flush(); err != nil {
			return err
		}
	}
	return http.NewResponseController(c.ResponseWriter).Flush()
}

// Unwrap returns the original response, for http.ResponseController.
func (c *compressing) Unwrap() http.ResponseWriter { return c.ResponseWriter }

func (c *compressing) close() {
	if c.gzip != nil {
		_ = c.gzip.Close() // the client may have left
	}
}
