package main

const (
	lz4MinMatch = 4 // of the format
	// shortestMatch is the shortest that is kept. Half of an image's matches are shorter: they save a
	// tenth of its size, and cost a third of the time to unpack it.
	shortestMatch = 6
)

// dropShortMatches rewrites the LZ4 block of data with literals in the place of short matches.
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

// appendLength appends what a token cannot hold of a length.
func appendLength(out []byte, n int) []byte {
	for n -= 15; n >= 0; n -= 255 {
		out = append(out, byte(min(n, 255)))
	}
	return out
}
