// Package doctor explains what is wrong with a cluster, and what to do about it.
//
// Diagnose is a pure function from evidence to a Report. All problems come from the checks of package
// judge. The doctor adds warnings, notes, and the logs and error pages of applications.
package doctor
