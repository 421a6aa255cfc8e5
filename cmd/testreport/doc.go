// Command testreport turns the output of "go test -json" into the report of "make test".
//
//	go test -json ./... | testreport
//
// The exit code is 1 if a test or a build failed, or if no test ran.
package main
