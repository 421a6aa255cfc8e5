// Package archtest holds the tree to docs/internals/architecture.md: who may import
// whom, where unsafe may be, that every package says what it is, that go.mod
// lists what is imported, that each statement has its own line, that names in docs and comments exist, that the public
// packages stay compatible with the releases, that git tracks no file above 1 MiB, and that no file
// tells of the machine that it was written on.
//
// The rules are functions over plain data, so that their own tests can show
// that each of them fails when it should.
//
// Imports allowed: none.
package archtest
