// Package process explains why kelp or one of its components does not run.
package process
