// Package objects reads the API objects in a snapshot of any format, without a datastore or an API
// server. It decrypts Secrets with the keys in the snapshot, and decodes only the selected objects.
package objects
