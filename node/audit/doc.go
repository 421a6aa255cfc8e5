// Package audit is a node's audit log: who did what, with which result. The newest entries are kept
// in a ring of blocks in the spare area of node.state, and each goes to the node's log, and so to its
// syslog server. docs/internals/settings.md has the format.
package audit
