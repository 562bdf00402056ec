// Package wording builds sentences that name each object once. Status, alerts and the history use it, so
// that a problem reads the same in all of them.
package wording
