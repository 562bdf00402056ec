// Package website has the sites that benchmarks and scenarios deploy, and a visitor who records what
// becomes of each request during a fault.
package website
