package hosts

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"

	"golang.org/x/sys/unix"
)

// Dial connects from the lab's gateway, a machine on the network of the hosts. The address must be
// numeric.
func (l *Lab) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return within("/run/netns/"+l.Name, func() (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	})
}

// Dial connects from inside the host. The address must be numeric.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return within(h.network(), func() (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	})
}

// Listen listens on an address of the host, for a server in the test.
func (h *Host) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	return within(h.network(), func() (net.Listener, error) {
		return new(net.ListenConfig).Listen(ctx, network, address)
	})
}

// network returns the path of the host's network namespace.
func (h *Host) network() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return fmt.Sprintf("/proc/%d/ns/net", h.leader)
}

// within creates a socket in the network namespace at path. A socket belongs to the namespace of
// the thread that creates it, so this enters the namespace on a new thread, which exits with its
// goroutine.
func within[T any](path string, create func() (T, error)) (socket T, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err = enter(path); err == nil {
			socket, err = create()
		}
	}()
	<-done
	return socket, err
}

// Get sends a request over connections made by dial and returns the body. A status other than 200
// is an error.
func Get(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), url string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", fmt.Errorf("create request for %s: %w", url, err)
	}
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true}
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return "", fmt.Errorf("get %s: %w", url, err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", url, err)
	}
	if resp.StatusCode != http.StatusOK {
		return string(body), fmt.Errorf("get %s: %s: %s", url, resp.Status, body)
	}
	return string(body), nil
}

// Listen listens on an address of the gateway, so that hosts can connect to a server in the test.
func (l *Lab) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	return within("/run/netns/"+l.Name, func() (net.Listener, error) {
		return new(net.ListenConfig).Listen(ctx, network, address)
	})
}

// enter moves the thread of the calling goroutine into a network namespace. The thread exits with
// the goroutine.
func enter(path string) error {
	runtime.LockOSThread()
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err == nil {
		err = unix.Setns(fd, unix.CLONE_NEWNET)
		_ = unix.Close(fd)
	}
	if err != nil {
		return fmt.Errorf("enter network namespace %s: %w", path, err)
	}
	return nil
}
