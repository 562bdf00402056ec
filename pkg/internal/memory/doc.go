// Package memory reads how much memory this process can have, also in a container. Its functions take
// the root of the file system, and return bytes.
package memory
