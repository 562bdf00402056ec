package volumedir

// Refusal is why pods cannot have a volume for now. The kubelet waits for its end.
type Refusal struct {
	Cause error
	// Fenced is set if another node may have the volume, or if its mount is about to be replaced.
	Fenced bool
}

// Error implements error.
func (r Refusal) Error() string { return r.Cause.Error() }

// StopsContainers reports whether a pod that has the volume mounted must not start containers either.
func (r Refusal) StopsContainers() bool { return r.Fenced }
