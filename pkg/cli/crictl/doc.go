// Package crictl is the client for container runtimes from sigs.k8s.io/cri-tools. Upstream has it as
// a main package, which cannot be imported. So scripts/build copies it with another package clause,
// and go build uses the copy instead of main.go.
package crictl
