package main

import (
	"os"

	"ringo/testkit/testreport"
)

func main() {
	r := testreport.New(os.Stdout)
	r.Read(os.Stdin, r.Add)
	if !r.Finish() {
		os.Exit(1)
	}
}
