package bundle

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/internal/limits"
)

// What can be wrong with a bundle. Errors of this package wrap one of these.
var (
	ErrArchive    = errors.New("broken archive")
	ErrNoConfig   = errors.New("no " + ConfigName)
	ErrSyntax     = errcode.Fallback(errcode.Invalid.New("not valid YAML", ""))
	ErrUnknownKey = errcode.Fallback(errcode.Invalid.New("unknown key", ""))
	ErrDuplicate  = errcode.Fallback(errcode.Invalid.New("given twice", ""))
	ErrType       = errcode.Fallback(errcode.Invalid.New("wrong type", ""))
	ErrValue      = errcode.Fallback(errcode.Conflict.New("bad value", "fix that, or change the VM's definition"))
	ErrMissing    = errcode.Fallback(errcode.Invalid.New("missing key", ""))
	ErrNoFile     = errcode.Fallback(errcode.NotFound.New("no such file in the bundle", "look at the list of files"))
	ErrTooMuch    = errcode.Fallback(errcode.Invalid.New("too much", ""))
)

// ErrNote marks what Bundle.Notes tells, which is no error.
var ErrNote = errors.New("note")

// maxProblems limits the number of problems reported.
const maxProblems = limits.Problems

// Problem is one thing that is wrong in ringo.yaml.
type Problem struct {
	Line int    // from 1; 0: the file as a whole
	Key  string // such as vms[0].memory; "": the file as a whole
	Msg  string // what was found and what is allowed
	Err  error  // its kind, one of this package's sentinels

	// Generated marks a problem in a text that a program wrote, whose lines mean nothing to the user.
	// Line is then 0, and Error names neither file nor line.
	Generated bool
	// VM is the VM that Error names for a generated problem. It is empty if the
	// context already names the VM.
	VM string
	// File is the file name that Error prints. It is empty for ringo.yaml.
	File string
}

// Error returns "ringo.yaml:12: vms[0].memory: ...", or "VM web: memory: ..." for a generated text.
func (p *Problem) Error() string {
	where, key := cmp.Or(p.File, ConfigName), p.Key
	switch {
	case p.Generated && p.VM != "":
		where, key = "VM "+p.VM, p.KeyInVM()
	case p.Generated:
		where = ""
	case p.Line > 0:
		where = fmt.Sprintf("%s:%d", where, p.Line)
	}
	parts := slices.DeleteFunc([]string{where, key}, func(s string) bool { return s == "" })
	return strings.Join(append(parts, fmt.Sprint(p.Err), p.Msg), ": ")
}

// KeyInVM returns Key relative to its entry of vms: memory for vms[0].memory.
func (p *Problem) KeyInVM() string {
	if _, ok := p.vmIndex(); !ok {
		return p.Key
	}
	_, key, _ := strings.Cut(p.Key, ".")
	return key
}

// vmIndex returns the entry of vms that the problem is in, if any.
func (p *Problem) vmIndex() (i int, ok bool) {
	n, _ := fmt.Sscanf(p.Key, "vms[%d]", &i)
	return i, n == 1
}

// Unwrap returns the kind of the problem.
func (p *Problem) Unwrap() error { return p.Err }

// Problems is everything that is wrong in ringo.yaml.
type Problems []*Problem

// Error returns one line for each problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

// Unwrap lets errors.Is and errors.As look at each problem.
func (ps Problems) Unwrap() []error {
	list := make([]error, len(ps))
	for i, p := range ps {
		list[i] = p
	}
	return list
}

// VMs returns the indices in vms of the definitions that have a problem.
func (ps Problems) VMs() []int {
	var list []int
	for _, p := range ps {
		if i, ok := p.vmIndex(); ok && !slices.Contains(list, i) {
			list = append(list, i)
		}
	}
	return list
}

// InFile sets the File of each Problem in err to name, and returns err.
func InFile(name string, err error) error {
	if all, ok := errors.AsType[Problems](err); ok {
		for _, p := range all {
			p.File = name
		}
	} else if p, ok := errors.AsType[*Problem](err); ok {
		p.File = name
	}
	return err
}

// sortAndCut sorts problems by line, and cuts a long report. omitted is the number
// of further problems that were only counted.
func (ps Problems) sortAndCut(omitted int) Problems {
	slices.SortStableFunc(ps, func(x, y *Problem) int { return x.Line - y.Line })
	if len(ps) <= maxProblems {
		return ps
	}
	left := len(ps) - maxProblems + omitted
	return append(ps[:maxProblems:maxProblems], &Problem{
		Line: ps[maxProblems].Line, Err: ErrTooMuch,
		Msg: fmt.Sprintf("%d further problems are not shown", left),
	})
}

// position locates a VM's keys in ringo.yaml. It is zero if the user has not written them there.
type position struct {
	prefix string         // vms[3]
	line   int            // of the definition
	lines  map[string]int // by key without the prefix
}

// Problem returns an error about a key of the VM's definition, for a value that
// turns out to be unusable after parsing: v.Problem("memory", ErrTooMuch,
// "asked 8 GiB, the node has 2 GiB"). For a key that ringo.yaml omits, the
// problem gets the definition's first line. If the user has not written the
// definition, the problem is Generated.
func (v *VM) Problem(key string, err error, format string, args ...any) *Problem {
	line, ok := v.at.lines[key]
	if !ok {
		line = v.at.line
	}
	full := v.at.prefix
	if key != "" {
		full = strings.TrimPrefix(full+"."+key, ".")
	}
	return &Problem{Line: line, Key: full, Err: err, Msg: fmt.Sprintf(format, args...), Generated: line == 0}
}
