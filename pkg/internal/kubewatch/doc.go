// Package kubewatch runs informers and passes their changes to functions.
//
// The informers run with the context of their component. So if their client is from package
// kubeclient, a watch that keeps failing degrades the component (see package watchhealth).
package kubewatch
