// Package job has the jobs that machines do for volumes, with their reports, and sends them.
package job
