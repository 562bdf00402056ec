// Package users records the client certificates that kelp kubeconfig issues, and revokes them by the name of
// their user. That includes certificates of which there is no record.
package users
