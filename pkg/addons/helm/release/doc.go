// Package release installs, upgrades and uninstalls Helm releases with the Helm library. It runs in
// a process of its own, which the leader starts for each operation: templates of a chart can run for
// ever or use all memory, and Go cannot stop them. That process also downloads the chart and its
// repository's index, so the memory for them is returned to the system.
package release
