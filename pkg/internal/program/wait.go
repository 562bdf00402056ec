package program

import "time"

// WaitDelay is the value for exec.Cmd.WaitDelay. It limits the wait for the output of a program that
// has exited, in case a child process keeps the pipe open. A command fails if its output is not read
// within this time, so the limit must be long enough for an overloaded machine.
const WaitDelay = 30 * time.Second
