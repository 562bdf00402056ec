// Package metricsapi serves the Metrics API (metrics.k8s.io) for kubectl top and the
// HorizontalPodAutoscaler. Other clusters run metrics-server in a pod for it.
//
// The resources come from the library of metrics-server. They are installed among the built-in
// ones of the API server, which authenticates, authorizes and audits the requests. The API is
// available while there is an APIService for it that refers to no Service, such as the packaged one.
// If users install a metrics-server of their own, its APIService refers to a Service, and the API
// server forwards the requests.
//
// Without requests there is no work: kelp reads the usage from the kubelets of the requested nodes
// and pods, and stores it for some seconds. Each server of a cluster does so for its own requests.
package metricsapi
