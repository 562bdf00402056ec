// Command cni is all CNI plugins in one program, because they share most of their code. It runs the
// plugin whose name it is called by. Upstream has the plugins as main packages, which cannot be
// imported: scripts/payload copies them to subdirectories, with another package clause.
package main
