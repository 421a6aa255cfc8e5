// Package backuptarget defines and opens backup targets, and has the operations on their backups.
package backuptarget
