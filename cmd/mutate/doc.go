// Command mutate checks that each safety check has a test that fails without it. It is "make mutate"
// (docs/internals/testing.md).
//
//	go run ./cmd/mutate [-sample N] [-seed N] [-time D] [-effort D] [AREA...]
//
// A mutant is one condition that is always true or always false. All mutants of an area are compiled
// into its test binaries by an overlay, so the tree is not changed, and an environment variable selects
// one. A first run of each test traces the mutants under which a condition would have had another value.
// Only these tests are run for a mutant, the fastest first, until one fails. A test also fails by
// taking five times as long plus 5 s, or 3 GiB of memory. With -effort, a mutant counts as a survivor
// after tests of that duration.
//
// Results are kept in build/mutate by the content of the mutant's function, so a run continues the last
// one. A survivor is tried again only with new or changed test files.
// The exit code is 1 if a mutant survives that harmless.txt does not list.
package main
