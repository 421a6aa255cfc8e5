package jsonscan

import (
	"encoding/json"
	"fmt"

	"ringo/internal/limits"
)

// Unmarshal decodes text like json.Unmarshal, but refuses a text that has more
// than most values.
func Unmarshal(text []byte, most int, v any) error {
	if _, err := Check(text, most, nil); err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

// Check returns the number of values of a text, which may be at most so many. It calls literal, unless
// that is nil, for each string with its quotes. It allocates nothing.
func Check(text []byte, most int, literal func([]byte)) (values int, err error) {
	depth, last := 0, 0 // last is the length of the last string
	for at := 0; at < len(text); at++ {
		switch text[at] {
		case '[', '{':
			depth, values = depth+1, values+1
		case ']', '}':
			depth--
		case ',':
			values++
		case ':':
			if last > limits.JSONKeyBytes {
				return 0, fmt.Errorf("the name of a field has %d bytes, at most %d are allowed", last, limits.JSONKeyBytes)
			}
		case '"':
			start := at
			for at++; at < len(text) && text[at] != '"'; at++ {
				if text[at] == '\\' {
					at++
				}
			}
			last = at - start - 1
			if literal != nil && at < len(text) {
				literal(text[start : at+1])
			}
		}
		switch {
		case depth > limits.JSONDepth:
			return 0, fmt.Errorf("it is nested deeper than %d", limits.JSONDepth)
		case values > most:
			return 0, fmt.Errorf("it has more than %d values", most)
		}
	}
	return values, nil
}
