package hosts

import "context"

// Partition disconnects the host from the others. Unlike with Disconnect, its link stays up.
func (l *Lab) Partition(ctx context.Context, h *Host) error {
	return run(ctx, "ip", "-n", l.Name, "link", "set", h.port(), "nomaster")
}

// Heal undoes Partition.
func (l *Lab) Heal(ctx context.Context, h *Host) error {
	return run(ctx, "ip", "-n", l.Name, "link", "set", h.port(), "master", bridge)
}
