// Package pgtest runs PostgreSQL with a standby copy, and records which rows it acknowledges where. The
// scenarios and the benchmark share it.
package pgtest
