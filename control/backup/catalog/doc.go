// Package catalog defines and opens backup targets, and lists, verifies and protects the backups on them.
package catalog
