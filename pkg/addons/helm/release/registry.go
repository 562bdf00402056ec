package release

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/containerd/v2/core/remotes/docker"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"helm.sh/helm/v4/pkg/registry"

	"github.com/kelp-project/kelp/pkg/internal/attempts"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// maxManifest limits manifests and lists of tags, in bytes.
const maxManifest = 4 << 20

// maxPages limits the requests for the tags of a chart.
const maxPages = 100

// dockerHub are other names of docker.io, for which registries.yaml has the mirrors.
var dockerHub = []string{"registry-1.docker.io", "index.docker.io"}

// pull downloads a chart from an OCI registry like containerd an image: through the mirrors and with
// the credentials of registries.yaml.
func (s Source) pull(ctx context.Context, reference string) ([]byte, error) {
	name, tag := splitReference(reference)
	host, repository, _ := strings.Cut(name, "/")
	if slices.Contains(dockerHub, host) {
		host = "docker.io"
	}
	if repository == "" {
		return nil, fmt.Errorf("%s has no repository: use oci://HOST/REPOSITORY", reference)
	}
	hosts, err := s.hosts(ctx, host)
	if err != nil {
		return nil, err
	}
	if tag == "" {
		if tag, err = s.tag(ctx, hosts, host, repository); err != nil {
			return nil, fmt.Errorf("find version of %s: %w", reference, err)
		}
	}
	resolver := docker.NewResolver(docker.ResolverOptions{Hosts: hosts})
	watched, tried := attempts.WatchRegistries(ctx, nil)
	full, manifest, err := resolver.Resolve(watched, host+"/"+repository+tag)
	if err != nil {
		return nil, fmt.Errorf("resolve %s: %w", reference+tag, tried.Explain(err))
	}
	fetcher, err := resolver.Fetcher(ctx, full)
	if err != nil {
		return nil, fmt.Errorf("pull %s: %w", full, err)
	}
	text, err := fetch(ctx, fetcher, manifest, maxManifest)
	if err != nil {
		return nil, fmt.Errorf("pull manifest of %s: %w", full, err)
	}
	var content ocispec.Manifest
	if err := json.Unmarshal(text, &content); err != nil {
		return nil, fmt.Errorf("read manifest of %s: %w", full, err)
	}
	i := slices.IndexFunc(content.Layers, func(l ocispec.Descriptor) bool {
		return l.MediaType == registry.ChartLayerMediaType || l.MediaType == registry.LegacyChartLayerMediaType
	})
	if i < 0 {
		return nil, fmt.Errorf("%s is not a Helm chart", full)
	}
	return fetch(ctx, fetcher, content.Layers[i], MaxArchive)
}

// splitReference returns a reference without its scheme, and its tag or digest with the separator.
func splitReference(reference string) (name, tag string) {
	name = strings.TrimPrefix(reference, ociScheme)
	if i := strings.Index(name, "@"); i >= 0 {
		return name[:i], name[i:]
	}
	if i := strings.LastIndex(name, ":"); i > strings.LastIndex(name, "/") {
		return name[:i], strings.ReplaceAll(name[i:], "+", "_")
	}
	return name, ""
}

// tag returns the tag of the wanted version. Tags cannot contain a plus sign.
func (s Source) tag(ctx context.Context, hosts docker.RegistryHosts, host, repository string) (string, error) {
	if IsVersion(s.Version) {
		return ":" + strings.ReplaceAll(s.Version, "+", "_"), nil
	}
	mirrors, err := hosts(host)
	if err != nil {
		return "", err
	}
	var errs []error
	for _, m := range mirrors {
		versions, err := tags(ctx, m, host, repository)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if newest, found := Newest(versions, s.Version); found {
			return ":" + strings.ReplaceAll(newest, "+", "_"), nil
		}
		errs = append(errs, fmt.Errorf("%s: no tag matches %q", m.Host, s.Version))
	}
	return "", attempts.Join(errs...)
}

// nextPage matches the header Link of a response that is not complete.
var nextPage = regexp.MustCompile(`<([^>]+)>;\s*rel="?next"?`)

// tags lists the versions of a chart on a host.
func tags(ctx context.Context, h docker.RegistryHost, namespace, repository string) ([]string, error) {
	address := &url.URL{Scheme: h.Scheme, Host: h.Host, Path: h.Path + "/" + repository + "/tags/list"}
	if h.Host != namespace {
		address.RawQuery = url.Values{"ns": {namespace}}.Encode() // for mirrors of several registries
	}
	var all []string
	for range maxPages {
		text, header, err := request(ctx, h, address.String())
		if err != nil {
			return nil, err
		}
		var page struct{ Tags []string }
		if err := json.Unmarshal(text, &page); err != nil {
			return nil, fmt.Errorf("read tags of %s: %w", repository, err)
		}
		for _, tag := range page.Tags {
			all = append(all, strings.ReplaceAll(tag, "_", "+"))
		}
		next := nextPage.FindStringSubmatch(header.Get("Link"))
		if next == nil {
			break
		}
		if address, err = address.Parse(next[1]); err != nil {
			return nil, fmt.Errorf("read tags of %s: %w", repository, err)
		}
	}
	return all, nil
}

// request sends a request to a registry, again with credentials if it demands them.
func request(ctx context.Context, h docker.RegistryHost, address string) ([]byte, http.Header, error) {
	for attempt := 0; ; attempt++ {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
		if err != nil {
			return nil, nil, err
		}
		if h.Header != nil {
			req.Header = h.Header.Clone()
		}
		if err := h.Authorizer.Authorize(ctx, req); err != nil {
			return nil, nil, fmt.Errorf("log in to %s: %w", h.Host, err)
		}
		res, err := h.Client.Do(req)
		if err != nil {
			return nil, nil, err
		}
		text, err := io.ReadAll(io.LimitReader(res.Body, maxManifest))
		_ = res.Body.Close() // it was read
		switch {
		case res.StatusCode == http.StatusUnauthorized && attempt == 0 && h.Authorizer.AddResponses(ctx, []*http.Response{res}) == nil:
		case res.StatusCode != http.StatusOK:
			return nil, nil, fmt.Errorf("%s: the registry responded with %s", address, res.Status)
		default:
			return text, res.Header, err
		}
	}
}

// fetch downloads content and verifies its digest.
func fetch(ctx context.Context, fetcher remotes.Fetcher, d ocispec.Descriptor, limit int64) ([]byte, error) {
	if d.Size > limit {
		return nil, fmt.Errorf("larger than %s", printable.Size(limit))
	}
	body, err := fetcher.Fetch(ctx, d)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, limit+1))
	if err == nil && d.Digest.Algorithm().FromBytes(text) != d.Digest {
		err = fmt.Errorf("content does not match the digest %s", d.Digest)
	}
	return text, err
}
