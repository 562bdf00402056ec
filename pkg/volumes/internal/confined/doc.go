// Package confined gives a thread and its child processes a restricted view of a directory whose content
// is not trusted.
package confined
