// Package metrics serves kelp's metrics in the Prometheus text format, and its health checks.
//
// Table lists kelp's own metrics; docs/reference/metrics.md contains the same list. Sources provides the
// values: each role fills in what it has.
//
// All Kubernetes components register their metrics in one global registry, and etcd and containerd
// in another. upstream.go separates them by the prefixes of their names.
package metrics
