// Package checks has the table of all checks. Each package below it judges one subject, as pure functions from
// evidence to issues.
package checks
