package linuxconst

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// None is the counterpart of a constant that Linux lacks.
const None = "none"

// ErrUnmatched is the result for a constant whose counterpart is not known.
var ErrUnmatched = errors.New(`no counterpart in Linux: name it in a comment "Linux: NAME", or write "Linux: none"`)

// Prefixes maps a prefix of Ringo's names to the prefixes that Linux may use
// instead, in the order in which they are tried.
type Prefixes map[string][]string

// Checker compares constants with headers.
type Checker struct {
	headers  *Headers
	prefixes Prefixes
	names    map[string]string // the headers', by their folded form
}

// NewChecker makes one.
func NewChecker(h *Headers, p Prefixes) *Checker {
	c := &Checker{headers: h, prefixes: p, names: map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(h.macros)) {
		if !strings.HasPrefix(name, "_") { // the number of a bit whose mask has the name without it
			c.names[fold(name)] = name
		}
	}
	return c
}

func fold(name string) string { return strings.ToUpper(strings.ReplaceAll(name, "_", "")) }

// Counterpart returns the expression that a constant must equal, None, or "".
func (c *Checker) Counterpart(k Constant) string {
	if k.Linux != "" {
		return k.Linux
	}
	longest := func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }
	for _, prefix := range slices.SortedFunc(maps.Keys(c.prefixes), longest) {
		if rest, ok := strings.CutPrefix(k.Name, prefix); ok {
			for _, theirs := range c.prefixes[prefix] {
				if name := c.names[fold(theirs+rest)]; c.headers.macros[name].params != nil {
					return name + "(0)" // the register of the first queue
				} else if name != "" {
					return name
				}
			}
		}
	}
	return ""
}

// bitNumbers are Linux's names whose value is 32 times a word's number, plus a bit.
var bitNumbers = regexp.MustCompile(`^(X86_FEATURE|KVM_FEATURE|INTERCEPT)_\w+$`)

// featureWords are the prefixes of Ringo's names for the words of X86_FEATURE that are registers of
// CPUID. The other words are Linux's own.
var featureWords = map[uint64]string{
	0: "CPUID1EDX", 1: "CPUID80000001EDX", 4: "CPUID1ECX", 6: "CPUID80000001ECX", 9: "CPUID7EBX", 10: "CPUIDDS1EAX",
	12: "CPUID7S1EAX", 13: "CPUID80000008EBX", 14: "CPUID6EAX", 15: "CPUID8000000AEDX", 16: "CPUID7ECX", 17: "CPUID80000007EBX",
	18: "CPUID7EDX", 19: "CPUID8000001FEAX", 20: "CPUID80000021EAX",
}

// Check compares a constant with its counterpart.
func (c *Checker) Check(k Constant) error {
	theirs := c.Counterpart(k)
	switch theirs {
	case "":
		if k.Derived {
			return nil
		}
		return ErrUnmatched
	case None:
		return nil
	}
	want, err := c.headers.Eval(theirs)
	if err != nil {
		return fmt.Errorf("%s: %w", theirs, err)
	}
	if bitNumbers.MatchString(theirs) {
		if word := featureWords[want/32]; strings.HasPrefix(k.Name, "CPUID") && (word == "" || !strings.HasPrefix(k.Name, word)) {
			return fmt.Errorf("%s is in another register, word %d", theirs, want/32)
		}
		want = 1 << (want % 32)
	}
	if k.Value != want {
		return fmt.Errorf("it is %#x, but %s is %#x", k.Value, theirs, want)
	}
	return nil
}

// CheckOffset compares a field with the member of its name, or with what its comment names: a member,
// or MEMBER+BYTES.
func (c *Checker) CheckOffset(field Constant, structure string) error {
	if field.Linux == None {
		return nil
	}
	name, plus, _ := strings.Cut(cmp.Or(field.Linux, field.Name), "+")
	extra, err := c.headers.Eval(cmp.Or(plus, "0"))
	if err != nil {
		return err
	}
	offsets, _ := c.headers.Layout(structure)
	for member, at := range offsets {
		if fold(member) != fold(name) {
			continue
		}
		if at+extra != field.Value {
			return fmt.Errorf("it is at %#x, but %s.%s at %#x", field.Value, structure, member, at+extra)
		}
		return nil
	}
	return ErrUnmatched
}
