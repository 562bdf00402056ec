package peer

import (
	"net/http"
	"sync"
	"time"
)

const (
	// keptLife is for how long requests share a connection. The next one has the current certificates and address.
	keptLife = time.Minute
	// keptIdle ends a connection that is no longer used.
	keptIdle = 14 * time.Second
)

// Kept lets periodic requests to one peer share a connection, because a handshake costs more than a request.
// The zero value is ready, and needs no closing.
type Kept struct {
	mu      sync.Mutex
	client  Client
	expires time.Time
}

// Use calls request with the last client that connect has returned. After an error, the next call connects
// again, so a connection that the network has lost fails only one request.
func (k *Kept) Use(connect func() (Client, error), request func(Client) error) error {
	client, err := k.get(connect)
	if err != nil {
		return err
	}
	err = request(client)
	if err != nil {
		k.Forget()
	}
	return err
}

// Forget gives the next request a new connection.
func (k *Kept) Forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.expires = time.Time{}
	if k.client.HTTP != nil {
		k.client.HTTP.CloseIdleConnections()
	}
}

func (k *Kept) get(connect func() (Client, error)) (Client, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Now().Before(k.expires) {
		return k.client, nil
	}
	client, err := connect()
	if err != nil {
		return Client{}, err
	}
	k.client = withKeepAlives(client)
	k.expires = time.Now().Add(keptLife)
	return k.client, nil
}

func withKeepAlives(c Client) Client {
	transport, ok := c.HTTP.Transport.(*http.Transport)
	if !ok {
		return c
	}
	transport = transport.Clone()
	transport.DisableKeepAlives = false
	transport.IdleConnTimeout = keptIdle
	c.HTTP = new(*c.HTTP)
	c.HTTP.Transport = transport
	return c
}
