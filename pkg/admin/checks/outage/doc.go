// Package outage says what happens to the pods and volumes of a machine that is down, or that could
// fail.
package outage
