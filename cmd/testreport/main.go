package main

import (
	"os"

	"ringo/testkit/testreport"
)

func main() {
	r := testreport.New(os.Stdout)
	if r.Read(os.Stdin, r.Add); !r.Finish() {
		os.Exit(1)
	}
}
