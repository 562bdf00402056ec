package main

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"k8s.io/component-base/metrics/testutil"
)

const (
	// latencyMetric is the API server's histogram of the duration of requests.
	latencyMetric = "apiserver_request_duration_seconds"
	// minRequests is how many requests of a kind a percentile needs.
	minRequests = 100
)

// requestKind is a kind of API requests. The scope is resource for one object, and namespace or
// cluster for many.
type requestKind struct{ verb, resource, subresource, scope string }

// lasts reports whether the requests last as long as the client wants.
func (k requestKind) lasts() bool {
	return slices.Contains([]string{"WATCH", "WATCHLIST", "CONNECT"}, k.verb)
}

// bucket is the number of requests up to a duration, in seconds.
type bucket struct{ limit, count float64 }

// latencies are the histograms by kind of request, without requests that last as long as the client
// wants.
type latencies map[requestKind][]bucket

func (m *subject) apiMetrics(ctx context.Context) ([]byte, error) {
	text, err := m.client.Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("read metrics of the API server: %w", err)
	}
	return text, nil
}

// latencies reads the histograms of the API server.
func (m *subject) latencies(ctx context.Context) (latencies, error) {
	text, err := m.apiMetrics(ctx)
	if err != nil {
		return nil, err
	}
	return parseLatencies(text)
}

func parseLatencies(text []byte) (latencies, error) {
	families, err := testutil.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("parse metrics of the API server: %w", err)
	}
	found := latencies{}
	for _, metric := range families[latencyMetric].GetMetric() {
		kind := kindOf(metric.GetLabel())
		if kind.lasts() {
			continue
		}
		// Several versions of a resource have the same buckets.
		if found[kind] == nil {
			found[kind] = make([]bucket, len(metric.GetHistogram().GetBucket()))
		}
		for i, b := range metric.GetHistogram().GetBucket() {
			found[kind][i] = bucket{b.GetUpperBound(), found[kind][i].count + float64(b.GetCumulativeCount())}
		}
	}
	return found, nil
}

func kindOf(labels []*dto.LabelPair) (k requestKind) {
	for _, l := range labels {
		switch l.GetName() {
		case "verb":
			k.verb = l.GetValue()
		case "resource":
			k.resource = l.GetValue()
		case "subresource":
			k.subresource = l.GetValue()
		case "scope":
			k.scope = l.GetValue()
		}
	}
	return k
}

// since returns the requests since an earlier time.
func (l latencies) since(before latencies) latencies {
	difference := latencies{}
	for kind, buckets := range l {
		difference[kind] = slices.Clone(buckets)
		for i, earlier := range before[kind] {
			difference[kind][i].count -= earlier.count
		}
	}
	return difference
}

func oneObject(k requestKind) bool { return k.scope == "resource" }

// worst returns the highest 99th percentile of all kinds of requests that want selects, in
// milliseconds. Upstream's service level objectives apply to each kind.
func (l latencies) worst(want func(requestKind) bool) float64 {
	highest := 0.0
	for kind, buckets := range l {
		if want(kind) && len(buckets) > 0 && buckets[len(buckets)-1].count >= minRequests {
			highest = max(highest, quantile(buckets, 0.99)*1000)
		}
	}
	return highest
}

// quantile returns a quantile of a histogram, interpolated like in Prometheus.
func quantile(buckets []bucket, q float64) float64 {
	rank, before := q*buckets[len(buckets)-1].count, bucket{}
	for _, b := range buckets {
		if math.IsInf(b.limit, 1) {
			break
		}
		if b.count >= rank && b.count > before.count {
			return before.limit + (b.limit-before.limit)*(rank-before.count)/(b.count-before.count)
		}
		before = b
	}
	return before.limit
}
