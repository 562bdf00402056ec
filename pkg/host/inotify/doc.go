// Package inotify raises the kernel's inotify limits, which kelp shares with all pods that run as root.
package inotify
