package node

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

const (
	// A first backup is estimated from this many samples of this size, in bytes.
	samples    = 256
	sampleSize = 256 << 10
	// unusedPercent is the part of a repository that a prune of restic may leave unused.
	unusedPercent = 5
)

// estimate returns the bytes that a backup of a volume would add to the repository of the target, or to a new one.
func (t *task) estimate(ctx context.Context, at job.Target) (int64, error) {
	path, err := t.sourcePath(at)
	if err != nil {
		return 0, err
	}
	if at.Repository == "" {
		return compressedSize(ctx, path)
	}
	repo, _, err := t.open(ctx, at)
	if err != nil {
		return 0, err
	}
	return repo.Growth(ctx, path)
}

// compressedSize estimates the size of a directory after compression. It reads only samples, because the
// volume may be far too large for a backup.
func compressedSize(ctx context.Context, path string) (int64, error) {
	u, err := measure(ctx, path)
	if err != nil {
		return 0, err
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return 0, err
	}
	defer encoder.Close()
	stride := max(u.bytes/samples, 1)
	next := rand.N(stride) // the offset of the next sample, from the start of the next file
	buffer := make([]byte, sampleSize)
	var size float64
	err = walk(ctx, path, func(dir int, name string, st *unix.Stat_t) error {
		if !isRegular(st) {
			return nil
		}
		allocated := st.Blocks * 512
		if st.Size-allocated >= minHole { // samples would mostly find its holes
			size += float64(allocated)
			return nil
		}
		for ; next < st.Size; next += stride {
			sample := readSample(dir, name, max(min(next, st.Size-sampleSize), 0), buffer)
			ratio := 1.0
			if len(sample) > 0 {
				ratio = float64(len(encoder.EncodeAll(sample, nil))) / float64(len(sample))
			}
			size += ratio * float64(stride)
		}
		next -= st.Size
		return nil
	})
	return min(int64(size*1.1), u.bytes), err // the margin covers the error of the samples
}

// readSample returns a part of a file, or nothing if a pod has removed or replaced the file.
func readSample(dir int, name string, offset int64, buffer []byte) []byte {
	// O_PATH opens no device and no FIFO that has taken the place of the file.
	handle, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(handle)
	var st unix.Stat_t
	if err := unix.Fstat(handle, &st); err != nil || !isRegular(&st) {
		return nil
	}
	fd, err := unix.Open(fmt.Sprint("/proc/self/fd/", handle), unix.O_NOATIME|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	n, err := unix.Pread(fd, buffer, offset)
	if err != nil {
		return nil
	}
	return buffer[:n]
}

// surplus returns the bytes that a prune frees at least if it keeps only the snapshots with the IDs of the job.
func (t *task) surplus(ctx context.Context, repo restic.Repository, files repository.Store) (int64, error) {
	var total int64
	err := files.List(ctx, "data", func(_ string, size int64) error {
		total += size
		return nil
	})
	if err != nil {
		return 0, err
	}
	kept, err := repo.SizeOf(ctx, t.IDs)
	if err != nil {
		return 0, err
	}
	return max(total-kept-kept*unusedPercent/100, 0), nil
}
