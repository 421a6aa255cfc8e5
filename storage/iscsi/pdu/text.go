package pdu

import (
	"bytes"
	"fmt"
	"strings"
)

// Key is one key with its value, as logins and texts carry them.
type Key struct{ Name, Value string }

// Keys are in the order in which they were sent. A name may come more than once.
type Keys []Key

// maxKeys bounds the memory that an untrusted peer can take.
const maxKeys = 4096

// ParseKeys reads a data segment of keys.
func ParseKeys(data []byte) (Keys, error) {
	var list Keys
	for pair := range bytes.SplitSeq(data, []byte{0}) {
		if len(pair) == 0 {
			continue
		}
		name, value, ok := strings.Cut(string(pair), "=")
		if !ok || name == "" || len(name) > 63 {
			return nil, fmt.Errorf("%.80q is no key with a value", pair)
		}
		if list = append(list, Key{name, value}); len(list) > maxKeys {
			return nil, fmt.Errorf("more than %d keys", maxKeys)
		}
	}
	return list, nil
}

// Append adds the keys to a data segment.
func (k Keys) Append(out []byte) []byte {
	for _, p := range k {
		out = append(out, p.Name...)
		out = append(out, '=')
		out = append(out, p.Value...)
		out = append(out, 0)
	}
	return out
}

// Get gives the value of a key, "" if it is not there.
func (k Keys) Get(name string) string {
	for _, p := range k {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}
