// Package remote runs the commands that only read, such as kelp status, on a server for a user of the
// API. Each command has a path of its own, which the API server authorizes.
package remote
