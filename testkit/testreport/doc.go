// Package testreport turns the output of "go test -json" into a report for people.
//
// It prints a line for each package and each slow test as they end, the output of
// what fails, and finally the counts and the ten slowest tests.
//
// A test adds to the report with testing.T.Attr:
//
//	queued    a duration that the test waited for its turn; it is not counted as its time
//	summary   a line for the end of the report
//
// Imports allowed: none.
package testreport
