package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

const (
	// VPNInterface is the interface of each host in a VPN.
	VPNInterface = "wg0"
	// vpnMTU is that of WireGuard.
	vpnMTU = 1420
)

// VPN connects hosts through TUN devices, with a delay. It needs neither WireGuard nor netem, which not all
// kernels have. The zero value has no hosts.
type VPN struct {
	delay   atomic.Int64
	devices sync.Map // *os.File by address
	work    sync.WaitGroup
}

type vpnPacket struct {
	bytes []byte
	due   time.Time
}

// SetRoundTrip sets the time that a packet and its answer take.
func (v *VPN) SetRoundTrip(d time.Duration) { v.delay.Store(int64(d / 2)) }

// Up creates the interface of a host, with an IPv4 address in a /24.
func (v *VPN) Up(ctx context.Context, h *Host, address string) error {
	device, err := within(h.network(), openTUN)
	if err != nil {
		return fmt.Errorf("create %s on %s: %w", VPNInterface, h.Name, err)
	}
	v.devices.Store(address, device)
	packets := make(chan vpnPacket, 4096)
	v.work.Go(func() { v.receive(device, packets) })
	v.work.Go(func() { v.deliver(packets) })
	_, err = h.Shell(ctx, fmt.Sprintf("ip address add %s/24 dev %s; ip link set %[2]s mtu %d up", address, VPNInterface, vpnMTU))
	return err
}

// Down deletes the interface with an address.
func (v *VPN) Down(address string) {
	if device, found := v.devices.LoadAndDelete(address); found {
		_ = device.(*os.File).Close()
	}
}

// Close deletes all interfaces.
func (v *VPN) Close() {
	for address := range v.devices.Range {
		v.Down(address.(string))
	}
	v.work.Wait()
}

func openTUN() (*os.File, error) {
	request, err := unix.NewIfreq(VPNInterface)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), VPNInterface), nil
}

func (v *VPN) receive(device *os.File, packets chan<- vpnPacket) {
	defer close(packets)
	for {
		bytes := make([]byte, vpnMTU)
		n, err := device.Read(bytes)
		if err != nil {
			return // it is closed
		}
		packets <- vpnPacket{bytes[:n], time.Now().Add(time.Duration(v.delay.Load()))}
	}
}

func (v *VPN) deliver(packets <-chan vpnPacket) {
	for p := range packets {
		header, err := ipv4.ParseHeader(p.bytes)
		if err != nil || header.Version != ipv4.Version {
			continue
		}
		<-time.After(time.Until(p.due))
		if device, found := v.devices.Load(header.Dst.String()); found {
			_, _ = device.(*os.File).Write(p.bytes) // a network can lose packets
		}
	}
}
