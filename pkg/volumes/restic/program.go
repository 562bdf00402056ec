package restic

import "context"

// Program returns the command that starts restic, and a function to call when that has ended.
type Program func(context.Context) (command []string, release func(), err error)
