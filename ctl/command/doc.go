// Package command assembles the commands of ringoctl. Each package below it
// implements one group of commands, and the small groups related to it.
//
// A new command also needs a line in examples.txt. TestAllCommands checks that
// it follows the conventions of docs/reference/ringoctl.md.
package command
