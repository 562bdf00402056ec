package doctor

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"golang.org/x/net/html"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// pageBytes is how much of a page is read. Its text can follow long styles.
const pageBytes = 64 << 10

// addPages quotes the error pages of sites, because many applications name a fault only there.
func (r Report) addPages(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	var reading sync.WaitGroup
	for i := range r.Findings {
		f := &r.Findings[i]
		if f.Page == nil {
			continue
		}
		reading.Go(func() {
			if text := readPage(ctx, *f.Page); text != "" {
				f.Cause += fmt.Sprintf("; the pod's page for / says %q", text)
			}
		})
	}
	reading.Wait()
}

// readPage returns the first words of a home page, or "" unless it has the status that visitors get. It
// uses no proxy, and follows no redirect.
func readPage(ctx context.Context, from issue.PageSource) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+from.Address.String()+"/", nil)
	if err != nil {
		return ""
	}
	request.Host = from.Host
	request.Header.Set("User-Agent", "kelp-doctor")
	transport := &http.Transport{DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	if response.StatusCode != from.Status {
		return ""
	}
	text := visibleText(io.LimitReader(response.Body, pageBytes))
	return printable.Shorten(printable.Line(printable.Redact(text)), logLineBytes)
}

// visibleText returns a page without its tags, styles and scripts.
func visibleText(page io.Reader) string {
	var words []string
	tokens := html.NewTokenizer(page)
	hidden := false
	for tokens.Next() != html.ErrorToken {
		token := tokens.Token()
		if token.Type == html.TextToken && !hidden {
			words = append(words, strings.Fields(token.Data)...)
		}
		isCode := token.Data == "style" || token.Data == "script"
		hidden = token.Type == html.StartTagToken && isCode
	}
	return strings.Join(words, " ")
}
