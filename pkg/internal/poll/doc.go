// Package poll waits and repeats: Until waits for a condition, Retry repeats a step until it succeeds,
// and Loop keeps something up to date. Work on many keys belongs into a workqueue of client-go.
package poll
