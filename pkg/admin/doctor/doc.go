// Package doctor explains what is wrong with a cluster, and what to do about it.
//
// Diagnose is a pure function from evidence to a Report. It takes the findings behind the verdicts,
// and adds the causes and the advice that the packages below this one find, each for one subject.
package doctor
