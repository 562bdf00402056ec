// Package apis has the Go types and the names of the API objects that kelp defines. Their
// CustomResourceDefinitions are in manifests/. Any package may import it.
package apis
