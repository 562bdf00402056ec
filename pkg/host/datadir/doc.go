// Package datadir locks the data directory, and records its format and the version that wrote it.
package datadir
