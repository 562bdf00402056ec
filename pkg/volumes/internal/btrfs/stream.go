package btrfs

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Version 1 of the format of btrfs send. Later ones have commands that take more space than they carry.
const (
	streamHeader = "btrfs-stream\x00\x01\x00\x00\x00"
	// A command starts with the length of its data, its type and a checksum.
	commandHeaderSize = 10
	maxCommandSize    = 64 << 10

	commandSubvolume = 1
	commandSnapshot  = 2
	commandEnd       = 21
)

const (
	// receiveMargin is how far before the Headroom a stream is cut at the latest, in bytes.
	receiveMargin = 32 << 20
	// commandsPerCheck can write an eighth of that.
	commandsPerCheck = 64
)

// copyCommands copies a stream with exactly one snapshot, and calls check as it goes. It returns an error
// if the stream is cut.
func copyCommands(to io.Writer, from io.Reader, check func() error) error {
	buffer := make([]byte, maxCommandSize)
	header := buffer[:len(streamHeader)]
	if _, err := io.ReadFull(from, header); err != nil {
		return fmt.Errorf("read stream: %w", err)
	}
	if string(header) != streamHeader {
		return fmt.Errorf("%w: it does not have version 1 of btrfs send", ErrRejected)
	}
	if _, err := to.Write(header); err != nil {
		return err
	}
	for count := 0; ; count++ {
		if count%commandsPerCheck == 0 {
			if err := check(); err != nil {
				return err
			}
		}
		kind, command, err := readCommand(from, buffer)
		if err != nil {
			return fmt.Errorf("read stream: %w", err)
		}
		begins := kind == commandSubvolume || kind == commandSnapshot
		if begins != (count == 0) || kind > commandEnd {
			return fmt.Errorf("%w: command %d has the type %d", ErrRejected, count, kind)
		}
		if _, err := to.Write(command); err != nil {
			return err
		}
		if kind == commandEnd {
			return nil
		}
	}
}

func readCommand(from io.Reader, buffer []byte) (kind uint16, command []byte, err error) {
	if _, err := io.ReadFull(from, buffer[:commandHeaderSize]); err != nil {
		return 0, nil, err
	}
	size := commandHeaderSize + int64(binary.LittleEndian.Uint32(buffer))
	if size > maxCommandSize {
		return 0, nil, fmt.Errorf("%w: a command has %d bytes", ErrRejected, size)
	}
	_, err = io.ReadFull(from, buffer[commandHeaderSize:size])
	return binary.LittleEndian.Uint16(buffer[4:]), buffer[:size], err
}
