// Package queuemetrics provides the metrics of Kubernetes' work queues with less work than upstream.
//
// Upstream updates the metrics of unfinished work of each queue twice a second, also while the queue
// is empty. A server has more than a hundred queues, and their timers would be a sixth of its idle CPU
// time. Here these two metrics are computed when they are read.
//
// workqueue.SetProvider accepts only the first provider. Go initialises packages in the order of
// their import paths if their dependencies allow it. So this package must not import more of
// Kubernetes than k8s.io/component-base/metrics/prometheus/workqueue, whose provider it replaces.
// Remove it when upstream updates the metrics without a timer.
package queuemetrics
