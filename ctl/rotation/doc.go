// Package rotation rotates the keys of a running installation, from the PC with the key folder.
//
// The folder makes a step (keys.Step), and the Rotator gives it to each node. The next step is made only
// when all have confirmed this one. All progress is in the folder and on the nodes, so a Rotator can be
// interrupted anywhere, and another one goes on. docs/internals/keys.md has the design.
package rotation
