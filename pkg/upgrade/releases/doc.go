// Package releases has the signed list of releases: its file, its signature, and the order of versions.
// scripts/mkreleases writes the file, and package updates acts on it.
package releases
