// Package cli is what all commands of ringoctl share: the flags that choose a node, the client, output,
// prompts, completion and exit codes.
package cli
