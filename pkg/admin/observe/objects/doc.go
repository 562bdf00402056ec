// Package objects reads the cluster's objects through the API server, for kelp status, kelp doctor
// and support bundles.
package objects
