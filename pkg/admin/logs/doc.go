// Package logs reads the log of kelp's service, from the journal or from the file of OpenRC.
package logs
