// Package attempts makes one error of several ways that have all failed. It names each, with the most
// telling one first.
package attempts
