// Package provision provisions volumes of the StorageClass local-path. A volume is a directory
// on the node of the pod.
//
//	PersistentVolumeClaim ─► Provisioner (leader) ─► a server's API ─► Volumes (node)
//
// The leader sends requests to servers, and to agents through their tunnels. A node accepts only
// names of volumes, and only in its storage directory.
package provision
