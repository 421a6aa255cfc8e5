// Package command assembles the commands of ringoctl. Each package below it has one group of commands,
// with the small groups that belong to it. A new command also needs a line in examples.txt;
// TestAllCommands holds it to the conventions of docs/reference/ringoctl.md.
package command
