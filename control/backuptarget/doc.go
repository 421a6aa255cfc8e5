// Package backuptarget defines and opens backup targets, and lists, verifies and protects the backups on them.
package backuptarget
