// Package podclaims says to which claims a pod can write, and which pods must end before it does. The API
// server and the nodes need the same answers to keep a second writer from a volume.
package podclaims
