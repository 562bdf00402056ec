// Package rotation replaces the CAs and shared keys of a running cluster. One server creates the
// new ones and stores them, encrypted, in the document "cas" of cluster/state. Each server then
// adopts them and re-issues its certificates.
package rotation
