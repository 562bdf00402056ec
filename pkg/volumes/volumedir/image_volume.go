package volumedir

// IsImageVolume reports whether the runtime keeps a VOLUME of an image in a directory.
func IsImageVolume(dir string) bool { return imageVolume.MatchString(dir) }
