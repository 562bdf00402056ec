// Package nodecache has the Nodes of the cluster in memory, once for all components of a process. It
// stores only the fields that they read. A whole Node has about 20 kB, mostly names of images.
package nodecache
