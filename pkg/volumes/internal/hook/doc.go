// Package hook reads how a pod asks to be prepared for a backup: with commands, or with a freeze.
package hook
