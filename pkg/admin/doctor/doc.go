// Package doctor explains what is wrong with a cluster, and what to do about it.
//
// Diagnose is a pure function from evidence to a Report. It prints the findings of package judge,
// with the changes, the logs and the error pages of applications.
package doctor
