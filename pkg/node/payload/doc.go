// Package payload unpacks the helper programs that cannot run in kelp's process: runc, containerd's
// shim, the CNI plugins and restic. scripts/payload packs them, and they are embedded compressed.
//
//	<bin>/.versions/<hash>/runc       the programs of one version
//	<bin>/runc → .versions/<hash>/…   a link to each program
//	<cni>/portmap → …                 the same for CNI plugins, which are one program
//
// A link always points to a complete program. Each start repairs missing and corrupt programs. An
// old version stays while a process uses it, for example the shim of a running pod. Other files in
// the CNI directory, such as another network's plugins, stay.
//
// restic is a set of its own, without links. It is unpacked when it is first used, so that a start
// does not wait for it.
package payload
