// Package zaplog redirects the loggers that use etcd's default configuration of zap. Without it, the
// etcd client of the API server writes JSON to standard error.
//
// Upstream (Kubernetes 1.37) creates that logger while its packages are initialized, and has no option
// for it. Remove it when it has one. TestEtcdClientOfAPIServerUsesOurLogger uses upstream's client.
//
// This package changes the default configuration before. Go initializes packages in the order of
// their import paths, as soon as their imports are initialized: this one precedes k8s.io/apiserver as
// long as it imports only packages that that one needs, too.
package zaplog
