// Package imageref contains the fixed references of the images that are embedded in kelp. Unlike package
// images, it links neither the images nor containerd's client.
package imageref
