package disk

// SharesSpace reports whether writes to one directory take free space from another, or would if both were created.
// Unlike Same, it also recognizes the subvolumes of one btrfs and the datasets of one ZFS pool.
func SharesSpace(a, b string) bool {
	if Same(a, b) {
		return true
	}
	first, second := fileSystemOf(a), fileSystemOf(b)
	return first != "" && first == second
}

func fileSystemOf(dir string) string {
	existing, _, err := locate(dir)
	if err != nil {
		return ""
	}
	m := mountOf(existing)
	if m == nil {
		return ""
	}
	return linkOf(m)
}
