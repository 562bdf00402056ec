// Package judge collects evidence, and combines the verdicts of all subjects.
package judge
