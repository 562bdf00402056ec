// Package kubetest helps unit tests that use the fake clients of client-go.
package kubetest
