// Package logstream writes the log to a reader that can go away or stop reading, such as journald.
// Messages are then dropped and counted, and the process carries on.
package logstream
