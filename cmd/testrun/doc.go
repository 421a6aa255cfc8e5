// Command testrun runs the parts of "make test-all" and "make soak" (docs/internals/testing.md).
//
//	testrun [-parts "NAME..."] [-list] [-fresh] [-budget TIME] test-all|soak
//
// It goes on after a failure, and ends with one summary. Each pass is recorded at once in
// build/testrun, under a hash of the source, and is not repeated while the source is the same.
// The hash covers all files that git does not ignore, the Go version and the RINGO_ variables;
// an edit during a run ends the recording. A part makes its own prerequisites.
//
// A budget is shared equally among the unfinished parts, in turns of at least two minutes. Builds
// and installations count against it, but are not interrupted.
//
// The exit code is 1 if a part failed or did not run to its end, and 2 for a wrong command line.
// A soak that ends at its budget passes if every part has made progress.
package main
