package disk

import "golang.org/x/sys/unix"

// tempRoom is enough for the temporary files of a backup.
const tempRoom = 256 << 20

// TempDir returns kelp's own directory for temporary files. It returns the spare one of the host if the
// own one is missing, read-only, or almost full and worse off: backups and repairs matter most then.
func TempDir(own, spare string) string {
	room := writableBytes(own)
	if room < tempRoom && room < writableBytes(spare) {
		return spare
	}
	return own
}

func writableBytes(dir string) int64 {
	space, err := Measure(dir)
	if err != nil || unix.Access(dir, unix.W_OK) != nil {
		return -1
	}
	return space.Free
}
