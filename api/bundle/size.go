package bundle

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// sizeUnits are the suffixes of sizes: powers of 1024.
const sizeUnits = "KMGT"

// ParseSize parses a number of bytes, with an optional suffix K, M, G or T for
// powers of 1024. It also accepts forms such as 512 MB, 1 GiB and 1.5G.
func ParseSize(s string) (uint64, error) {
	digits := strings.TrimRight(s, "BIKMGT bikmgt")
	unit := strings.ToUpper(strings.TrimSpace(s[len(digits):]))
	whole, part, point := strings.Cut(digits, ".")
	v, err := strconv.ParseUint(whole, 10, 64)
	shift, known := shiftOf(unit)
	fail := func(why string) (uint64, error) {
		return 0, fmt.Errorf("found %s, expected a size: %s, such as 256M", quote(s), why)
	}
	switch {
	case strings.Contains(s, ","):
		return fail("a number without a comma, which can mean a fraction or thousands")
	case point && len(part) > 2:
		return fail("a number with at most two digits after the point, since three can mean thousands")
	case err != nil || !known || bits.Len64(v)+shift > 64 || strings.HasPrefix(whole, "+"):
		return fail("digits with nothing, K, M, G or T after them")
	case !point:
		return v << shift, nil
	}
	hundredths, err := strconv.ParseUint((part + "00")[:2], 10, 64)
	if more := hundredths << shift; err == nil && part != "" && more%100 == 0 {
		return v<<shift + more/100, nil
	}
	return fail("a whole number of bytes")
}

// shiftOf returns the power of two of a unit.
func shiftOf(unit string) (int, bool) {
	if unit == "" || unit == "B" {
		return 0, true
	}
	i := strings.IndexByte(sizeUnits, unit[0])
	rest := unit[1:]
	return 10 * (i + 1), i >= 0 && (rest == "" || rest == "B" || rest == "IB" || rest == "I")
}

// FormatSize returns a size as ParseSize reads it, with the largest unit that
// shows it exactly.
func FormatSize(v uint64) string {
	unit := ""
	for i := 0; i < len(sizeUnits) && v != 0 && v%1024 == 0; i++ {
		v, unit = v/1024, sizeUnits[i:i+1]
	}
	return strconv.FormatUint(v, 10) + unit
}
