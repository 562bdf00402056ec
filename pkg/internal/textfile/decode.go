package textfile

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// Decode returns the text of a file in UTF-8 without a byte order mark. Windows PowerShell writes
// UTF-16, and Notepad can write both with a mark. Other encodings are returned unchanged.
func Decode(data []byte) []byte {
	var order binary.ByteOrder
	switch pairs := len(data) > 2 && len(data)%2 == 0; {
	case pairs && bytes.HasPrefix(data, []byte{0xff, 0xfe}):
		order = binary.LittleEndian
	case pairs && bytes.HasPrefix(data, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	default:
		return bytes.TrimPrefix(data, []byte("\ufeff"))
	}
	units := make([]uint16, 0, len(data)/2)
	for rest := data[2:]; len(rest) > 0; rest = rest[2:] {
		units = append(units, order.Uint16(rest))
	}
	return []byte(string(utf16.Decode(units)))
}
