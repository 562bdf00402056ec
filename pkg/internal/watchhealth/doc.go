// Package watchhealth notices watches that keep failing. An informer retries for ever and only logs the
// errors, so its component would be ready with an outdated or empty cache.
//
// The supervisor puts a Monitor into the context of each component, and the clients of package
// kubeclient report to the Monitor in the context of a request. So an informer must run with the
// context of its component, and not only with its channel.
package watchhealth
