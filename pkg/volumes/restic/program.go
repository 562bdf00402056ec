package restic

import "context"

// Program returns the command that starts restic, and a function to call when that has ended.
type Program func(context.Context) (command []string, release func(), err error)

// InstallHint says how to get restic on a node of the last release.
const InstallHint = "upgrade kelp"
