// Package archtest holds the tree to docs/internals/architecture.md and CONTRIBUTING.md. It checks that:
//
//   - packages import only what their layer allows, and use unsafe only where it belongs;
//   - every package has a comment, and go.mod lists what is imported;
//   - each statement has a line of its own;
//   - the parts of control get their dependencies when they are constructed;
//   - management defers its unlocks, and starts its goroutines so that a panic reaches their waiters;
//   - each front end has words for each remedy of an error;
//   - the names and links in docs and comments exist, and long pages are split;
//   - git tracks no file above 1 MiB, and no file tells of the machine that it was written on.
//
// The rules are functions over plain data, so that their own tests can show
// that each of them fails when it should.
//
// Imports allowed: none.
package archtest
