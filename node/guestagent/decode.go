package guestagent

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// decode reads an answer. Its error has the guest's words only in short, and escaped to ASCII.
func decode(line []byte, result any) error {
	if !cheapToDecode(line) {
		return ErrReply
	}
	var answer struct{ Return, Error span }
	var refusal struct{ Desc span }
	switch err := json.Unmarshal(line, &answer); {
	case err == nil && bytes.HasPrefix(answer.Error, []byte("{")) && json.Unmarshal(answer.Error, &refusal) == nil:
		return fmt.Errorf("%w: %+.120q", ErrRefused, refusal.Desc.text())
	case err != nil || answer.Return == nil || result != nil && json.Unmarshal(answer.Return, result) != nil:
		return ErrReply
	}
	return nil
}

// span is a json.RawMessage that refers to the line instead of copying it.
type span []byte

func (s *span) UnmarshalJSON(value []byte) error {
	*s = value
	return nil
}

// text returns the string that s is. A very long one is cut, and keeps its escapes.
func (s span) text() string {
	const most = 4 << 10
	if len(s) > most {
		return string(s[1:most])
	}
	var text string
	_ = json.Unmarshal(s, &text) // another type has no text
	return text
}

// cheapToDecode reports whether an answer is as shallow, and its keys as plain, as an agent's.
// encoding/json allocates for each level, and many times the length of a key that it has to unescape.
func cheapToDecode(line []byte) bool {
	const maxDepth, maxKey = 16, 64
	var depth int
	var last []byte // string
	for i := 0; i < len(line) && depth <= maxDepth; i++ {
		switch line[i] {
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case '"':
			start := i + 1
			for i++; i < len(line) && line[i] != '"'; i++ {
				if line[i] == '\\' {
					i++
				}
			}
			last = line[start:min(i, len(line))]
		case ':':
			if len(last) > maxKey || bytes.ContainsFunc(last, func(r rune) bool { return r == '\\' || r > '~' }) {
				return false
			}
		}
	}
	return depth <= maxDepth
}
