// Package faults breaks a test host in part. The chaos test and the benchmark of outages share them.
package faults
