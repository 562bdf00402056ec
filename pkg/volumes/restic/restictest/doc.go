// Package restictest gives tests the restic that kelp ships, and the oldest one that must read its
// backups. make deps-test unpacks both.
package restictest
