// Package console is Ringo's own console on a terminal, which is a serial line or the
// machine's screen and keyboard: an administrator types commands, looks at VMs, and
// attaches to the console of one.
//
// One goroutine owns the screen. It waits only for keys, output of the attached VM, changes of VMs
// and log lines. Writes to the terminal and commands run on other goroutines, so both can be
// interrupted. All buffers are bounded: a guest that prints endlessly loses only its own oldest
// output.
//
// A guest's output goes through tty.Filter, keys for Ringo through answers.
//
// The terminal at the other end is assumed to know the control sequences of
// ECMA-48 (any VT100 does) and to be 80 columns wide.
//
// Sources: ECMA-48 "Control Functions for Coded Character Sets", sections 5.4
// "Control sequences", 5.6 "Control strings", 8.3.20 "CUF" and 8.3.41 "EL";
// XTerm Control Sequences (ctlseqs.txt) for what is private to terminals.
package console
