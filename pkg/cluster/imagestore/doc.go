// Package imagestore gives container images to all nodes of a cluster, without a registry.
//
// One document of the cluster state, the Catalog, says which digest each name has. Each server has
// the blobs in a directory with the layout of containerd's content store.
//
// Admin is the side of the commands: it reads an archive, lets the servers copy its blobs, and
// writes the names when a majority has them. Server keeps the directory equal to the catalog and
// serves both on the API port. Source is the side of a node, which can only read.
package imagestore
