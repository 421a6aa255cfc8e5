package linuxconst

import (
	"regexp"
	"strconv"
	"strings"
)

// Headers holds the macros, enumerators and structures of C headers. Conditional compilation is
// ignored: the first definition of a name counts.
type Headers struct {
	macros  map[string]macro
	structs map[string]string // their bodies
}

type macro struct {
	params []string // nil unless it is like a function
	body   []string // tokens
}

var (
	comments   = regexp.MustCompile(`(?s)/\*.*?\*/|//[^\n]*`)
	directives = regexp.MustCompile(`(?m)^[ \t]*#.*$`)
	defines    = regexp.MustCompile(`(?m)^[ \t]*#[ \t]*define[ \t]+(\w+)(\([^)\n]*\))?(.*)$`)
	enums      = regexp.MustCompile(`\benum\b[\w\s]*\{([^}]*)\}`)
	structs    = regexp.MustCompile(`(?ms)^struct\s[^;{]*?(\w+)\s*\{(.*?)^\}`)
	tokens     = regexp.MustCompile(`\w+|<<|>>|##|\S`)
)

// builtin replaces Linux's helpers for constants, whose definitions depend on the compiler.
const builtin = `
#define BIT(n) (1 << (n))
#define BIT_ULL(n) BIT(n)
#define _BITUL(n) BIT(n)
#define _BITULL(n) BIT(n)
#define GENMASK(high, low) ((2 << (high)) - (1 << (low)))
#define GENMASK_ULL(high, low) GENMASK(high, low)
#define _AC(value, suffix) (value)
#define _AT(type, value) (value)
#define cpu_to_le16(value) (value)
#define cpu_to_le32(value) (value)
#define cpu_to_le64(value) (value)
`

// ParseHeaders reads the texts of headers.
func ParseHeaders(texts ...string) *Headers {
	h := &Headers{macros: map[string]macro{}, structs: map[string]string{}}
	for _, text := range append([]string{builtin}, texts...) {
		text = comments.ReplaceAllString(strings.ReplaceAll(text, "\\\n", " "), " ")
		for _, m := range defines.FindAllStringSubmatch(text, -1) {
			var params []string
			if m[2] != "" {
				params = strings.Split(strings.Join(strings.Fields(strings.Trim(m[2], "()")), ""), ",")
			}
			h.define(m[1], params, m[3])
		}
		text = directives.ReplaceAllString(text, "")
		for _, m := range enums.FindAllStringSubmatch(text, -1) {
			h.enumerate(tokens.FindAllString(m[1], -1))
		}
		for _, m := range structs.FindAllStringSubmatch(text, -1) {
			h.structs[m[1]] = m[2]
		}
	}
	return h
}

func (h *Headers) define(name string, params []string, body string) {
	if _, known := h.macros[name]; !known {
		h.macros[name] = macro{params, tokens.FindAllString(body, -1)}
	}
}

func (h *Headers) enumerate(body []string) {
	base, n := "0", 0
	for _, item := range splitAtCommas(body) {
		if len(item) > 2 && item[1] == "=" {
			base, n = strings.Join(item[2:], " "), 0
		}
		if len(item) > 0 {
			h.define(item[0], nil, "(("+base+") + "+strconv.Itoa(n)+")")
			n++
		}
	}
}

// splitAtCommas splits tokens at the commas outside parentheses.
func splitAtCommas(list []string) (parts [][]string) {
	depth, start := 0, 0
	for i, t := range list {
		switch {
		case t == "(":
			depth++
		case t == ")":
			depth--
		case t == "," && depth == 0:
			parts, start = append(parts, list[start:i]), i+1
		}
	}
	return append(parts, list[start:])
}

var (
	members = regexp.MustCompile(`^(?:struct\s+)?(\w+)\s+(\w+)(?:\[(.*)\])?$`)
	widths  = map[string]uint64{"u8": 1, "u16": 2, "u32": 4, "u64": 8}
)

// Layout returns the offsets of a packed structure's members, and the offset at
// which they end. It stops at the first member that is not an integer, an array
// or another such structure.
func (h *Headers) Layout(name string) (offsets map[string]uint64, end uint64) {
	offsets = map[string]uint64{}
	for member := range strings.SplitSeq(h.structs[name], ";") {
		m := members.FindStringSubmatch(strings.TrimSpace(member))
		if m == nil {
			break
		}
		size, count := widths[m[1]], uint64(1)
		if size == 0 {
			_, size = h.Layout(m[1])
		}
		if m[3] != "" {
			count, _ = h.Eval(m[3])
		}
		if size*count == 0 {
			break
		}
		offsets[m[2]] = end
		end += size * count
	}
	return offsets, end
}
