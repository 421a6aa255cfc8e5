// Package audit is a node's audit log: who did what, with which result. The newest entries are kept in a ring of blocks
// in the spare area of node.state. Each entry also goes to the node's log, and so to its syslog server.
// docs/internals/audit-log.md has the format and the failure cases.
package audit
