package scenario

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

const (
	// postsPath is the collection of posts in the REST API. Of each post, it returns only the title.
	postsPath = "/?rest_route=/wp/v2/posts&_fields=title"
	// postsPerPage is the most that WordPress returns at once.
	postsPerPage = 100
)

// WritePost publishes a post. When it returns nil, MariaDB has committed the post.
func (w WordPress) WritePost(ctx context.Context, title string) error {
	form := url.Values{"title": {title}, "status": {"publish"}, "_wpnonce": {w.nonce}}
	_, err := w.request(ctx, http.MethodPost, postsPath, form)
	return err
}

// Posts returns the titles of all published posts as HTML, the oldest first.
func (w WordPress) Posts(ctx context.Context) ([]string, error) {
	var titles []string
	for {
		path := fmt.Sprintf("%s&orderby=id&order=asc&per_page=%d&offset=%d", postsPath, postsPerPage, len(titles))
		body, err := w.request(ctx, http.MethodGet, path, nil)
		if err != nil {
			return nil, err
		}
		var page []struct{ Title struct{ Rendered string } }
		if err := json.Unmarshal(body, &page); err != nil {
			return nil, fmt.Errorf("decode posts %.300q: %w", body, err)
		}
		for _, post := range page {
			titles = append(titles, post.Title.Rendered)
		}
		if len(page) < postsPerPage {
			return titles, nil
		}
	}
}

// logIn gets the cookies and the nonce. WordPress redirects a valid login to the page with the nonce.
func (w *WordPress) logIn(ctx context.Context) error {
	const noncePage = WordPressURL + "/wp-admin/admin-ajax.php?action=rest-nonce"
	form := url.Values{"log": {WordPressUser}, "pwd": {w.Password}, "redirect_to": {noncePage}}
	body, err := w.request(ctx, http.MethodPost, "/wp-login.php", form)
	if err != nil {
		return err
	}
	if strings.Contains(string(body), "<html") {
		return fmt.Errorf("log in as %s: WordPress shows its form again", WordPressUser)
	}
	w.nonce = string(body)
	return nil
}

// Visit returns a page as a visitor who is not logged in, and who waits until the context ends.
func (w WordPress) Visit(ctx context.Context, path string) (string, error) {
	w.cookies = nil
	body, err := w.send(ctx, http.MethodGet, path, nil)
	return string(body), err
}

// request is send with a time limit.
func (w WordPress) request(ctx context.Context, method, path string, form url.Values) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 4*Soon)
	defer cancel()
	return w.send(ctx, method, path, form)
}

// send sends a form and returns the body of the response. A status other than 2xx is an error.
func (w WordPress) send(ctx context.Context, method, path string, form url.Values) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, WordPressURL+path, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, fmt.Errorf("create request for %s: %w", path, err)
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	transport := &http.Transport{DialContext: w.dial, TLSClientConfig: &tls.Config{RootCAs: w.roots}, DisableKeepAlives: true}
	client := http.Client{Transport: transport, Jar: w.cookies}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s %s: %s: %.300q", method, path, response.Status, body)
	}
	return body, nil
}
