package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"
)

// relay lets a test host download from the mirrors that were added to it, and from nowhere else.
type relay struct {
	address string
	mux     *http.ServeMux
	paths   map[string]string // the path on the relay, by the URL of each mirror
}

func newRelay(address string) *relay {
	return &relay{address: address, mux: http.NewServeMux(), paths: map[string]string{}}
}

// add returns the URL at which hosts reach a mirror.
func (r *relay) add(mirror string) (string, error) {
	if path, known := r.paths[mirror]; known {
		return "http://" + r.address + path, nil
	}
	target, err := url.Parse(mirror)
	if err != nil {
		return "", fmt.Errorf("parse the URL of a mirror: %w", err)
	}
	if target.Scheme != "http" && target.Scheme != "https" {
		return "", fmt.Errorf("relay the mirror %s: want a URL with http or https", target.Redacted())
	}
	proxy := &httputil.ReverseProxy{Transport: followRedirects{}, Rewrite: func(p *httputil.ProxyRequest) {
		p.SetURL(target)
		p.Out.URL.User = target.User
		p.Out.RequestURI = ""
	}}
	path := fmt.Sprintf("/mirror-%d", len(r.paths))
	r.paths[mirror] = path
	r.mux.Handle("GET "+path+"/", http.StripPrefix(path, proxy))
	return "http://" + r.address + path, nil
}

// addSources takes the output of scripts/debian-sources, and returns it with the URLs for hosts.
func (r *relay) addSources(sources string) (string, error) {
	var relayed strings.Builder
	for line := range strings.Lines(sources) {
		fields := strings.Fields(line)
		if len(fields) != 5 {
			return "", fmt.Errorf("parse the source %q: want deb [OPTION] URL SUITE COMPONENT", line)
		}
		address, err := r.add(fields[2])
		if err != nil {
			return "", err
		}
		fields[2] = address
		fmt.Fprintln(&relayed, strings.Join(fields, " "))
	}
	return relayed.String(), nil
}

// serve answers requests until the caller calls stop.
func (r *relay) serve(listener net.Listener) (stop func()) {
	server := &http.Server{Handler: r.mux, ReadHeaderTimeout: time.Minute}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // ends with Close
	return func() {
		_ = server.Close()
		serving.Wait()
	}
}

// followRedirects is a transport that follows the redirects of a mirror, because a host could not.
type followRedirects struct{}

// RoundTrip returns the response at the end of the redirects.
func (followRedirects) RoundTrip(r *http.Request) (*http.Response, error) {
	return http.DefaultClient.Do(r)
}
