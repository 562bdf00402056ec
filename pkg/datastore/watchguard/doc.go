// Package watchguard keeps kine and etcd from sending a sequence of messages on which etcd's client panics.
//
// Upstream (etcd 3.7, issue 21969): if the client still lists a watch when it hears that the watch is canceled, it
// closes the channel of that watch. It panics if a progress report for all watches arrives before it has dropped the
// watch. Remove the package when the client skips canceled watches.
//
// The client can still list a canceled watch in two cases:
//
//   - kine cancels a watch that has fallen behind. Progress reports then wait until the client asks to cancel the
//     watch, which it does when it drops the watch. The API server asks for progress until it gets a report.
//   - The client asks to cancel a watch early if an event arrives while that watch ends. kine and etcd both confirm
//     the request at once. The confirmation is delayed, because the client needs it only to free a map entry.
package watchguard
