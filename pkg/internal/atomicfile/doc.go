// Package atomicfile replaces files atomically: after a crash or a power failure a file has its old
// content or the new one. What its functions have changed is on the disk when they return.
package atomicfile
