// Package sharecmd implements ringoctl share.
package sharecmd
