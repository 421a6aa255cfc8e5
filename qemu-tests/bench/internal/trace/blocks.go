package trace

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"
)

// ProfileBlocks builds a profile like ProfileQEMU, from the log of a Recording
// with Blocks. A translation block counts in full even if a fault or a device
// access cuts it short.
func ProfileBlocks(log io.Reader, name func(pc uint64) string) (Profile, error) {
	var c profiler
	lengths := map[string]int{} // by the address of the translated code
	translating, last, length := 0, step{}, 0
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		switch line := lines.Text(); {
		case strings.HasPrefix(line, "IN:"):
			translating = 0
		case strings.HasPrefix(line, "0x"):
			// The bytes of a long instruction continue on a line without a mnemonic.
			if slices.ContainsFunc(strings.Fields(line)[1:], func(word string) bool { return strings.Trim(word, "0123456789abcdef") != "" || len(word) != 2 }) {
				translating++
			}
		case strings.HasPrefix(line, "Stopped execution"): // before the block's first instruction
			c.add(last, -length)
			length = 0
		case strings.HasPrefix(line, "Trace "):
			s, err := executed(line)
			if err != nil {
				return Profile{}, err
			}
			code, _, _ := strings.Cut(line, "[")
			if translating > 0 {
				lengths[code], translating = translating, 0
			}
			last, length = s, lengths[code]
			c.add(s, length)
		}
	}
	if err := lines.Err(); err != nil {
		return Profile{}, fmt.Errorf("%w: %w", ErrLog, err)
	}
	if len(lengths) == 0 {
		return Profile{}, fmt.Errorf("%w: it has no translation block", ErrLog)
	}
	return c.byFunction(name), nil
}
