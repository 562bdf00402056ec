package podlink

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// History records on the disk which addresses pods have had. Other nodes learn late that a pod has
// ended, and a new pod with its address would get its requests.
type History struct {
	// File contains the history.
	File string
	// Reserved is the directory in which host-local reserves addresses. A reboot clears it.
	Reserved string
}

// Knows reports whether there is a history of all these ranges.
func (h History) Knows(cidrs []netip.Prefix) bool {
	text, _ := os.ReadFile(h.File) // then it knows none
	pools := decodePools(text)
	return !slices.ContainsFunc(cidrs, func(c netip.Prefix) bool { return indexOf(pools, c) < 0 })
}

// Record brings the history of the node's ranges up to date, and drops that of others. Published are
// the addresses that the cluster has for pods: those that no pod has here are assigned last.
func (h History) Record(cidrs []netip.Prefix, published []netip.Addr, now time.Time) error {
	return h.withPools(cidrs, now, func(own, _ []*pool) error {
		for _, p := range own {
			for _, a := range published {
				p.release(a, now.Add(holdAfterBoot))
			}
		}
		return h.write(own)
	})
}

// assign chooses an address of each range, records them on the disk, and then calls reserve.
func (h History) assign(cidrs []netip.Prefix, now time.Time, reserve func([]netip.Addr) error) error {
	return h.withPools(cidrs, now, func(own, all []*pool) error {
		chosen := make([]netip.Addr, len(own))
		for i, p := range own {
			a, err := p.next(now)
			if err != nil {
				return errors.Join(err, h.write(all)) // the times of the holds have begun
			}
			chosen[i] = a
		}
		for i, p := range own {
			p.take(chosen[i])
		}
		if err := h.write(all); err != nil {
			return err
		}
		return reserve(chosen)
	})
}

// withPools locks the history, and calls do with the current pools of the ranges, and with all pools.
func (h History) withPools(cidrs []netip.Prefix, now time.Time, do func(own, all []*pool) error) error {
	dir, err := os.Open(filepath.Dir(h.File))
	if err != nil {
		return fmt.Errorf("lock history of pod addresses: %w", err)
	}
	defer dir.Close() // releases the lock
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", dir.Name(), err)
	}
	text, err := os.ReadFile(h.File)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read history of pod addresses: %w", err)
	}
	seen, err := readReservations(h.Reserved)
	if err != nil {
		return err
	}
	all := decodePools(text)
	var own []*pool
	for _, cidr := range cidrs {
		if indexOf(all, cidr) < 0 {
			all = append(all, newPool(cidr, seen))
		}
		p := all[indexOf(all, cidr)]
		p.observe(seen, now)
		own = append(own, p)
	}
	return do(own, all)
}

// decodePools returns none for a damaged file, which must not keep pods from starting.
func decodePools(text []byte) (pools []*pool) {
	if json.Unmarshal(text, &pools) != nil || slices.Contains(pools, nil) {
		return nil
	}
	return pools
}

func indexOf(pools []*pool, cidr netip.Prefix) int {
	return slices.IndexFunc(pools, func(p *pool) bool { return p.CIDR == cidr.Masked() })
}

// write replaces the file durably. The plugin is built in a module that cannot import atomicfile.
func (h History) write(pools []*pool) error {
	text, err := json.Marshal(pools)
	if err != nil {
		return fmt.Errorf("encode history of pod addresses: %w", err)
	}
	if old, err := os.ReadFile(h.File); err == nil && bytes.Equal(old, text) {
		return nil
	}
	draft := h.File + ".new"
	err = os.WriteFile(draft, text, 0o600)
	if err == nil {
		err = syncPath(draft)
	}
	if err == nil {
		err = os.Rename(draft, h.File)
	}
	if err != nil {
		return fmt.Errorf("write history of pod addresses: %w", err)
	}
	return syncPath(filepath.Dir(h.File))
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
