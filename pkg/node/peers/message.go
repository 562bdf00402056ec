package peers

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"net/netip"
)

// magic begins the data of each echo request.
const magic = "kelp\x01"

// maxRumor is how many avoided nodes a request names. A node that avoids more has no opinion.
const maxRumor = 16

// token makes a reply that of one process.
type token [16]byte

// nodeID stands for the name of a node.
type nodeID uint32

func idOf(node string) nodeID {
	h := fnv.New32a()
	_, _ = h.Write([]byte(node)) // cannot fail
	return nodeID(h.Sum32())
}

// rumor is which nodes the sender of a request avoids.
type rumor struct {
	valid   bool // otherwise the sender has no opinion
	avoided []nodeID
}

// header is the part of a message with a fixed size.
type header struct {
	Token        token
	Node, Target [16]byte
	Valid        bool
	Avoided      uint8 // the number of nodeIDs that follow
}

// message is the data of an echo request, which replies and errors repeat.
type message struct {
	token        token
	node, target netip.Addr // the target is the node or one of its pods
	rumor        rumor
}

func (m message) encode() []byte {
	h := header{Token: m.token, Node: m.node.As16(), Target: m.target.As16(), Valid: m.rumor.valid, Avoided: uint8(len(m.rumor.avoided))}
	data, _ := binary.Append([]byte(magic), binary.BigEndian, h) // all fields have a fixed size
	data, _ = binary.Append(data, binary.BigEndian, m.rumor.avoided)
	return data
}

// decode returns the message in a packet, whatever headers come before it.
func decode(packet []byte) (_ message, found bool) {
	_, data, _ := bytes.Cut(packet, []byte(magic))
	var h header
	size, err := binary.Decode(data, binary.BigEndian, &h)
	if err != nil || h.Avoided > maxRumor {
		return message{}, false
	}
	m := message{
		token: h.Token, node: netip.AddrFrom16(h.Node).Unmap(), target: netip.AddrFrom16(h.Target).Unmap(),
		rumor: rumor{valid: h.Valid, avoided: make([]nodeID, h.Avoided)},
	}
	_, err = binary.Decode(data[size:], binary.BigEndian, m.rumor.avoided)
	return m, err == nil
}
