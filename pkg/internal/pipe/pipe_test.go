package pipe

import (
	"io"
	"sync"
	"testing"
	"testing/synctest"
)

// end is one end of a connection without buffers.
type end struct {
	*io.PipeReader
	*io.PipeWriter
}

func (e end) CloseWrite() error { return e.PipeWriter.Close() }
func (e end) Close() error      { _ = e.PipeReader.Close(); return e.CloseWrite() }

func connection() (end, end) {
	r1, w1 := io.Pipe()
	r2, w2 := io.Pipe()
	return end{r1, w2}, end{r2, w1}
}

func TestResponseSurvivesAFailedWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		client, a := connection()
		server, b := connection()
		var copying sync.WaitGroup
		copying.Go(func() { Copy(a, b) })
		_, _ = io.WriteString(server, "exit status")
		_ = server.Close()
		for range 2 {
			if _, err := io.WriteString(client, "ping"); err != nil {
				t.Errorf("write to the closed server: %v", err)
			}
			synctest.Wait()
		}
		if got, err := io.ReadAll(client); err != nil || string(got) != "exit status" {
			t.Errorf("the client got %q, %v", got, err)
		}
		copying.Wait() // returns although the client stays connected
	})
}
