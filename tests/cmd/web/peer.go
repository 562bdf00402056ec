package main

import (
	"fmt"
	"net"
)

// servePeer responds on a TCP and a UDP port with the address of the client, as this program sees it.
func servePeer(port string) error {
	failed := make(chan error, 2)
	go func() { failed <- servePeerTCP(port) }()
	go func() { failed <- servePeerUDP(port) }()
	return <-failed
}

func servePeerTCP(port string) error {
	listener, err := net.Listen("tcp", ":"+port)
	if err != nil {
		return err
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		_, _ = fmt.Fprint(conn, conn.RemoteAddr()) // fails if the client has disconnected
		_ = conn.Close()
	}
}

func servePeerUDP(port string) error {
	conn, err := net.ListenPacket("udp", ":"+port)
	if err != nil {
		return err
	}
	packet := make([]byte, 1500)
	for {
		_, client, err := conn.ReadFrom(packet)
		if err != nil {
			return err
		}
		_, _ = conn.WriteTo([]byte(client.String()), client) // the client asks again
	}
}
