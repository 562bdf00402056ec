// Package timerslack lets the kernel merge the timers of this process while it is idle. The work queues
// and watch caches of Kubernetes have hundreds, and waking up for each costs more than its work.
//
// The timer slack of a thread is how late its timers may be: see PR_SET_TIMERSLACK in prctl(2). It does
// not delay what a packet or another thread wakes.
//
// A child would inherit the slack, and upstream's code starts children from any thread. So this package
// holds syscall.ForkLock for as long as a thread has slack. When a goroutine waits for that lock, it
// makes all timers precise, and then lets it continue.
package timerslack
