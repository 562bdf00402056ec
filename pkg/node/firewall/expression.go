package firewall

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
)

// expression is a field of a packet or a value in a rule of nftables. It is empty for unknown kinds.
type expression struct {
	Payload  *struct{ Protocol, Field string }
	Meta, Ct *struct{ Key string }
	Fib      *struct {
		Result string
		Flags  []string
	}
	Prefix *struct {
		Addr string
		Len  int
	}
	Elem               *struct{ Val expression }
	Set, Range, Concat []expression

	word    string
	verdict statement
}

// UnmarshalJSON decodes an object, a list, which becomes Set, or a single value.
func (e *expression) UnmarshalJSON(data []byte) error {
	type object expression
	switch data[0] {
	case '[':
		return json.Unmarshal(data, &e.Set)
	case '{':
		if json.Unmarshal(data, (*object)(e)) != nil {
			*e = expression{}
		}
		if e.Elem != nil { // a value with a timeout or a comment
			*e = e.Elem.Val
		}
		return json.Unmarshal(data, &e.verdict)
	}
	e.word = strings.Trim(string(data), `"`)
	return nil
}

func (e expression) parts() []expression {
	if e.Concat != nil {
		return e.Concat
	}
	return []expression{e}
}

// field returns a key for the fields of a Packet.
func (e expression) field() string {
	switch {
	case e.Payload != nil && e.Payload.Protocol != "ether":
		return cmp.Or(map[string]string{"protocol": "l4proto", "nexthdr": "l4proto"}[e.Payload.Field], e.Payload.Field)
	case e.Meta != nil:
		return cmp.Or(map[string]string{"iif": "iifname", "oif": "oifname", "protocol": "ether type"}[e.Meta.Key], e.Meta.Key)
	case e.Ct != nil:
		return "ct " + e.Ct.Key
	case e.Fib != nil && e.Fib.Result == "type" && len(e.Fib.Flags) > 0:
		return "fib " + e.Fib.Flags[0] + " type"
	case e.Fib != nil:
		return "fib " + e.Fib.Result
	}
	return ""
}

// implied returns the condition that a packet has the header of a field.
func (e expression) implied() []condition {
	if e.Payload == nil {
		return nil
	}
	switch e.Payload.Protocol {
	case "", "th", "ether":
		return nil
	case "ip", "ip6":
		return []condition{oneOf("ether type", e.Payload.Protocol)}
	}
	return []condition{oneOf("l4proto", protocolName(e.Payload.Protocol))}
}

func (e expression) pattern() string {
	switch {
	case e.Prefix != nil:
		return fmt.Sprintf("%s/%d", e.Prefix.Addr, e.Prefix.Len)
	case len(e.Range) == 2:
		return e.Range[0].word + through + e.Range[1].word
	}
	return e.word
}
