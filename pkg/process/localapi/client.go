package localapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// Errors of Ask and Call.
var (
	// ErrNotRunning is returned when no process listens on the socket.
	ErrNotRunning = errors.New("kelp is not running on this machine")
	// ErrNotRoot is returned to users without access to the socket, or to the files of kelp.
	ErrNotRoot = errors.New("this command requires root: use sudo")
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
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := peer.ForSocket(socket).Call(ctx, method, path, request, response)
	switch {
	case errors.Is(err, fs.ErrPermission), errors.Is(err, io.EOF) && os.Geteuid() != 0:
		return ErrNotRoot
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return ErrNotRunning
	case err != nil:
		return fmt.Errorf("request %s from kelp: %w", path, err)
	}
	return nil
}
