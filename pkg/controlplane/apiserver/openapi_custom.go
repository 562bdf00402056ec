package apiserver

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/controller/openapi/builder"
	"k8s.io/kube-openapi/pkg/handler"
	"k8s.io/kube-openapi/pkg/handler3"
	"k8s.io/kube-openapi/pkg/spec3"
)

// customSpecs serves the specs of custom resources to the aggregator. Clients cache a spec of version 3 by its hash,
// which is that of its definitions here, so that no spec is generated before a client needs it.
type customSpecs struct {
	index  definitionIndex
	unused *time.Timer

	mu    sync.Mutex            // held while a spec is generated
	specs map[string]customSpec // of version 3, by path
}

type customSpec struct {
	hash    string
	service *handler3.OpenAPIService
}

func newCustomSpecs(index definitionIndex) *customSpecs {
	s := &customSpecs{index: index, specs: map[string]customSpec{}}
	s.unused = stoppedTimer(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		clear(s.specs)
	})
	return s
}

// encodedV2 is a spec of version 2 whose parts stay encoded, which takes a fraction of the memory.
type encodedV2 struct {
	Paths       map[string]json.RawMessage `json:"paths"`
	Definitions map[string]json.RawMessage `json:"definitions,omitempty"`
	Parameters  map[string]json.RawMessage `json:"parameters,omitempty"`
}

// add adds a version of a definition. All definitions agree on the parts that have the same name.
func (all *encodedV2) add(d *apiextensionsv1.CustomResourceDefinition, version string) error {
	one, err := builder.BuildOpenAPIV2(d, version, builder.Options{V2: true, IncludeSelectableFields: true})
	if err != nil {
		return err
	}
	one.Definitions = handler.PruneDefaults(one.Definitions)
	text, err := one.MarshalJSON()
	if err != nil {
		return err
	}
	return json.Unmarshal(text, all)
}

// serveV2 keeps nothing, because the aggregator keeps the result until its release.
func (s *customSpecs) serveV2(w http.ResponseWriter, r *http.Request) {
	list := s.index.list()
	if r.Header.Get("If-None-Match") == strconv.Quote(hashOf(list)) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	expectVersion2()
	all := encodedV2{Paths: map[string]json.RawMessage{}}
	hash, err := s.index.visit(r.Context(), list, func(d *apiextensionsv1.CustomResourceDefinition, version string) {
		logOmission(r.Context(), d, all.add(d, version))
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Etag", strconv.Quote(hash))
	_ = json.NewEncoder(w).Encode(all) // to memory
}

// logOmission logs why a definition has no spec. The others still get theirs, as with upstream.
func logOmission(ctx context.Context, d *apiextensionsv1.CustomResourceDefinition, err error) {
	if err != nil {
		log.G(ctx).WithError(err).WithField("name", d.Name).Warn("left definition out of the OpenAPI spec")
	}
}

func urlOf(path, hash string) string { return openAPIv3 + "/" + path + "?hash=" + hash }

func (s *customSpecs) serveList(w http.ResponseWriter, _ *http.Request) {
	list := handler3.OpenAPIV3Discovery{Paths: map[string]handler3.OpenAPIV3DiscoveryGroupVersion{}}
	for path, outlines := range s.index.byPath() {
		list.Paths[path] = handler3.OpenAPIV3DiscoveryGroupVersion{ServerRelativeURL: urlOf(path, hashOf(outlines))}
	}
	_ = json.NewEncoder(w).Encode(list) // to memory
}

func (s *customSpecs) serveV3(w http.ResponseWriter, r *http.Request) {
	path := strings.TrimPrefix(r.URL.Path, openAPIv3+"/")
	outlines := s.index.byPath()[path]
	if len(outlines) == 0 {
		http.NotFound(w, r)
		return
	}
	spec, err := s.specOf(r.Context(), path, outlines)
	switch wanted := r.URL.Query().Get("hash"); {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	case wanted == spec.hash:
		w.Header().Set("Cache-Control", "public, immutable")
		w.Header().Set("Expires", time.Now().AddDate(1, 0, 0).Format(time.RFC1123))
	case wanted != "":
		http.Redirect(w, r, urlOf(path, spec.hash), http.StatusTemporaryRedirect) // that hash can become current again
		return
	}
	r = r.Clone(r.Context())
	r.URL.RawQuery = "" // upstream's handler has another hash
	spec.service.HandleGroupVersion(w, r)
}

func (s *customSpecs) specOf(ctx context.Context, path string, outlines []*outline) (customSpec, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.unused.Reset(specLifetime)
	if known := s.specs[path]; known.hash == hashOf(outlines) {
		return known, nil
	}
	var parts []*spec3.OpenAPI
	hash, err := s.index.visit(ctx, outlines, func(d *apiextensionsv1.CustomResourceDefinition, version string) {
		if pathOf(d, version) != path {
			return
		}
		part, err := builder.BuildOpenAPIV3(d, version, builder.Options{IncludeSelectableFields: true})
		if logOmission(ctx, d, err); err == nil {
			parts = append(parts, part)
		}
	})
	if err != nil {
		return customSpec{}, err
	}
	merged, err := builder.MergeSpecsV3(parts...)
	if err != nil {
		return customSpec{}, err
	}
	spec := customSpec{hash, handler3.NewOpenAPIService()}
	spec.service.UpdateGroupVersion(path, merged)
	s.specs[path] = spec
	return spec, nil
}
