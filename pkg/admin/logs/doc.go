// Package logs reads the log of kelp's service, from the journal or from the file of OpenRC, and the logs that all
// nodes have of an application.
package logs
