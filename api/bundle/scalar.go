package bundle

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
)

// The functions of this file read one scalar. After a problem they give the
// zero value; the bundle is refused anyway.

// text returns the text of a scalar that must have a value.
func (f field) text(what string) string {
	if f.absent() {
		f.problem(ErrType, "found nothing, expected %s, or no such key", what)
		return ""
	}
	if f.node.Kind != yaml.ScalarNode {
		f.problem(ErrType, "found %s, expected %s", describe(f.node), what)
		return ""
	}
	return f.node.Value
}

// scalar is text, trimmed by unwrap.
func (f field) scalar(what string) (string, bool) {
	if f.node.Kind != yaml.ScalarNode || f.absent() {
		f.text(what)
		return "", false
	}
	return unwrap(f.node.Value), true
}

// Trim returns a name or another short value as a node stores it, without spaces and curly quotes around it.
func Trim(s string) string { return unwrap(s) }

// boolean reads a YAML 1.1 boolean.
func (f field) boolean() bool {
	f.expect(Value{Kind: KindBool})
	s, ok := f.scalar("true or false")
	switch strings.ToLower(s) {
	case "true", "yes", "on", "y":
		return true
	case "false", "no", "off", "n":
		return false
	}
	if ok {
		f.problem(ErrType, "found %s, expected true or false", quote(s))
	}
	return false
}

// percent is integer for a number that may end in %.
func (f field) percent(lo, hi int) int {
	n := *f.node
	n.Value = strings.TrimRight(n.Value, "% ")
	return field{f.d, f.key, &n}.integer(lo, hi)
}

// integer reads a decimal number from lo to hi.
func (f field) integer(lo, hi int) int {
	f.expect(Value{Kind: KindNumber, Min: int64(lo), Max: int64(hi)})
	what := fmt.Sprintf("a number from %d to %d", lo, hi)
	s, ok := f.scalar(what)
	if !ok {
		return 0
	}
	v, err := strconv.ParseInt(s, 10, 64)
	switch {
	case err != nil:
		f.problem(ErrType, "found %s, expected %s", quote(s), what)
		return 0
	case v < int64(lo) || v > int64(hi):
		f.problem(ErrValue, "found %d, expected %s", v, what)
		return 0
	}
	return int(v)
}

// size reads a number of bytes from lo to hi in steps of step.
func (f field) size(lo, hi, step uint64) uint64 {
	f.expect(Value{Kind: KindSize, Min: int64(lo), Max: int64(hi), Step: int64(step)})
	s, ok := f.scalar("a size such as 256M")
	if !ok {
		return 0
	}
	v, err := ParseSize(s)
	switch {
	case err != nil:
		f.problem(ErrValue, "%v", err)
		return 0
	case v < lo || v > hi:
		unit := ""
		if v < lo && strings.Trim(s, "0123456789") == "" {
			unit = ", which is a number of bytes"
		}
		f.problem(ErrValue, "found %s%s, expected %s to %s", quote(s), unit, FormatSize(lo), FormatSize(hi))
		return 0
	case v%step != 0:
		f.problem(ErrValue, "found %s, expected a multiple of %s", quote(s), FormatSize(step))
		return 0
	}
	return v
}

// timeUnits replaces spelled-out units by the units that time.ParseDuration
// accepts.
var timeUnits = strings.NewReplacer(" ", "", "seconds", "s", "second", "s", "secs", "s", "sec", "s",
	"minutes", "m", "minute", "m", "mins", "m", "min", "m", "hours", "h", "hour", "h")

// duration reads a Go duration from 0 to hi.
func (f field) duration(hi time.Duration) time.Duration { return f.durationFrom(0, hi) }

func (f field) durationFrom(lo, hi time.Duration) time.Duration {
	f.expect(Value{Kind: KindDuration, Min: int64(lo), Max: int64(hi)})
	s, ok := f.scalar("a time such as 2s")
	if !ok {
		return 0
	}
	v, err := time.ParseDuration(timeUnits.Replace(s))
	if err != nil || v < lo || v > hi {
		f.problem(ErrValue, "found %s, expected a time with its unit, such as 500ms or 2s, from %v to %v", quote(s), lo, hi)
		return 0
	}
	return v
}

// choice reads one of a few words, in any letter case.
func choice[T ~string](f field, allowed ...T) T {
	words := make([]string, len(allowed))
	for i, a := range allowed {
		words[i] = string(a)
	}
	f.expect(Value{Kind: KindChoice, Choices: words})
	what := "one of " + strings.Join(words, ", ")
	s, ok := f.scalar(what)
	if !ok {
		return ""
	}
	for _, a := range allowed {
		if strings.EqualFold(string(a), s) {
			return a
		}
	}
	f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	return ""
}

// word reads a name: a letter or digit, then letters, digits, '.', '_', '-'.
func (f field) word(limit int) string {
	f.expect(Value{Kind: KindName})
	what := fmt.Sprintf("a name of 1 to %d letters, digits, '.', '_' and '-' that begins with a letter or digit", limit)
	s, ok := f.scalar(what)
	if !ok {
		return ""
	}
	if len(s) > limit || !isWord(s) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return s
}

// maxSite is the length of the longest site name.
const maxSite = 63

// IsSite reports whether a text is a valid name of a site.
func IsSite(s string) bool { return len(s) <= maxSite && isWord(s) }

func isWord(s string) bool {
	for i, c := range []byte(s) {
		alnum := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !alnum && (i == 0 || !strings.ContainsRune("._-", rune(c))) {
			return false
		}
	}
	return s != ""
}

// control reads a control character in caret notation: ^] is 0x1d.
func (f field) control() byte {
	const what = "a control character such as ^] (^A to ^Z, ^\\, ^], ^^, ^_)"
	s, ok := f.scalar(what)
	if !ok {
		return 0
	}
	for _, name := range []string{"Ctrl-", "Ctrl+", "C-"} {
		if len(s) == len(name)+1 && strings.EqualFold(s[:len(name)], name) {
			s = "^" + s[len(name):]
		}
	}
	s = strings.ToUpper(s)
	if len(s) != 2 || s[0] != '^' || !(s[1] >= 'A' && s[1] <= 'Z' || s[1] >= '\\' && s[1] <= '_') {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return 0
	}
	return s[1] & 0x1f
}

// file reads the name of a file and checks that the bundle has it.
func (f field) file() string {
	s := f.text("the name of a file of the bundle")
	if f.absent() || f.node.Kind != yaml.ScalarNode {
		return ""
	}
	name := cleanName(s)
	if name == KeysName {
		f.problem(ErrValue, "%s holds the node's keys, and no VM gets them", name)
		return ""
	}
	if name == "" || strings.HasPrefix(s, "/") || hasParent(s) || name == ConfigName {
		f.problem(ErrValue, "found %s, expected a path below the folder of %s", quote(s), ConfigName)
		return ""
	}
	if f.d.files == nil {
		return name
	}
	switch e, ok := f.d.files.lookup(name); {
	case !ok:
		f.problem(ErrNoFile, "%s%s", quote(s), f.d.files.near(name))
	case e.kind != kindFile:
		f.problem(ErrNoFile, "%s is a %v", quote(s), e.kind)
	case len(e.data) == 0:
		f.problem(ErrNoFile, "%s is empty", quote(s))
	}
	return name
}

func hasParent(name string) bool {
	for part := range strings.SplitSeq(name, "/") {
		if part == ".." {
			return true
		}
	}
	return false
}

// printable reads a text that a device reports to the guest.
func (f field) printable(limit int) string {
	what := fmt.Sprintf("1 to %d printable ASCII characters", limit)
	s, ok := f.scalar(what)
	if ok && (s == "" || len(s) > limit || strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return s
}
