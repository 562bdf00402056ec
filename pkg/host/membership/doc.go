// Package membership stores on disk what a machine needs to connect to its cluster again: the
// cluster's settings and its servers. Each machine has one such file. The join API and the machine
// registry are the sources; the load balancers for the API and for etcd start with what the file
// lists.
package membership
