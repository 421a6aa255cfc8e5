// Package command assembles the commands of ringoctl. Each package below it has one group of commands, with
// the small groups that belong to it. docs/reference/ringoctl.md has the conventions that they follow.
package command
