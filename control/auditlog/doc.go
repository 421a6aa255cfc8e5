// Package auditlog reads the audit logs of all members, and the history of tasks.
package auditlog
