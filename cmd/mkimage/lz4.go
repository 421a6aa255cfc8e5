package main

const (
	lz4MinMatch = 4 // the shortest match that LZ4 can encode
	// shortestMatch is the length of the shortest match that is kept. Most of
	// an image's matches are shorter. They save a seventh of its size, but cost over a
	// third of the time to unpack it.
	shortestMatch = 7
)

// dropShortMatches rewrites block, the LZ4 compression of data, and replaces
// each short match by literals.
func dropShortMatches(block, data []byte) (out []byte) {
	length := func(nibble byte) int {
		n := int(nibble)
		for more := n == 15; more; block = block[1:] {
			n, more = n+int(block[0]), block[0] == 255
		}
		return n
	}
	written := 0
	for at := 0; len(block) > 0; {
		token := block[0]
		block = block[1:]
		literals := length(token >> 4)
		if literals == len(block) {
			break
		}
		offset := block[literals : literals+2]
		block, at = block[literals+2:], at+literals
		match := length(token&15) + lz4MinMatch
		if match >= shortestMatch {
			out = appendSequence(out, data[written:at], offset, match-lz4MinMatch)
			written = at + match
		}
		at += match
	}
	return appendSequence(out, data[written:], nil, 0)
}

func appendSequence(out, literals, offset []byte, match int) []byte {
	out = appendLength(append(out, byte(min(len(literals), 15)<<4|min(match, 15))), len(literals))
	return appendLength(append(append(out, literals...), offset...), match)
}

// appendLength appends the extra bytes of a length that does not fit into a
// token's four bits.
func appendLength(out []byte, n int) []byte {
	for n -= 15; n >= 0; n -= 255 {
		out = append(out, byte(min(n, 255)))
	}
	return out
}
