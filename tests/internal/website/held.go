package website

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

// HeldConnection is that of a client with a pool. It has no timeout.
type HeldConnection struct {
	io.ReadWriteCloser
	in *bufio.Reader
}

// Hold connects to a target, and gets one page.
func (t Target) Hold(ctx context.Context) (*HeldConnection, error) {
	conn, err := t.Dial(ctx, "tcp", t.Address+":80")
	if err != nil {
		return nil, err
	}
	c := &HeldConnection{ReadWriteCloser: conn, in: bufio.NewReader(conn)}
	if err := c.get(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *HeldConnection) get() error {
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: held\r\n\r\n"); err != nil {
		return err
	}
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// Query sends a request to a pod that is dead. The channel gets the time at which the wait has ended.
func (c *HeldConnection) Query() <-chan time.Time {
	ended := make(chan time.Time, 1)
	go func() { // ends with the connection
		_ = c.get() // it can only fail
		ended <- time.Now()
	}()
	return ended
}
