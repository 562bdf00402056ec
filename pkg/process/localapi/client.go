package localapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"syscall"
	"time"
)

// Errors of Ask and Call.
var (
	// ErrNotRunning is returned when no process listens on the socket.
	ErrNotRunning = errors.New("kelp is not running on this machine")
	// ErrNotRoot is returned to users without access to the socket.
	ErrNotRoot = errors.New("permission denied on kelp's status socket: run as root")
)

// statusTimeout is generous: the server answers from memory.
const statusTimeout = 5 * time.Second

// Ask returns the status of the kelp process on this machine.
func Ask(ctx context.Context, socket string) (Status, error) {
	var st Status
	err := Call(ctx, socket, http.MethodGet, "/status", statusTimeout, nil, &st)
	return st, err
}

// Call sends a request as JSON to the kelp process on this machine and decodes its response.
// Response may be nil. It returns ErrNotRunning and ErrNotRoot like Ask.
func Call(ctx context.Context, socket, method, path string, limit time.Duration, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode request for %s: %w", path, err)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://kelp"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := httpClient(socket).Do(req)
	switch {
	case errors.Is(err, fs.ErrPermission), errors.Is(err, io.EOF) && os.Geteuid() != 0:
		return ErrNotRoot
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return ErrNotRunning
	case err != nil:
		return fmt.Errorf("request %s from kelp: %w", path, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10)) // without it the status has to do
		return fmt.Errorf("request %s from kelp: %s: %s", path, resp.Status, bytes.TrimSpace(text))
	}
	if response == nil {
		return nil
	}
	if err := json.NewDecoder(resp.Body).Decode(response); err != nil {
		return fmt.Errorf("decode response of %s: %w", path, err)
	}
	return nil
}

func httpClient(socket string) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		},
	}}
}
