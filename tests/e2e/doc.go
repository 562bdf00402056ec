// Package e2e contains the end-to-end tests. They run the release binary on booted hosts, one
// scenario per file.
//
//	make test-e2e                     all of them (build tag e2e, needs root)
//	make test-e2e E2E=TestSnapshots   some of them
//	make test-vm                      a virtual machine with cgroup v2 (build tag vm)
//
// What several scenarios share is in package scenario.
package e2e
