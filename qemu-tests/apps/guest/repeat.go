package main

import (
	"fmt"

	"ringo/qemu-tests/apps"
)

// repeat runs rounds of work until one fails.
func repeat(work, server string) (err error) {
	for err == nil {
		fmt.Println(apps.Mark)
		switch work {
		case apps.Postgres:
			err = applications[work].client(apps.Load{Connections: 1, Transactions: 300}, server)
		case apps.Compute:
			compute()
		default:
			return nil
		}
	}
	return err
}

var workingSet [16 << 20 / 8]uint64

// compute changes every word of the working set in each pass, so no page can be skipped or compressed.
func compute() {
	x := uint64(1)
	for range 32 {
		for i := range workingSet {
			x = (x^x>>29)*0x9E3779B97F4A7C15 + workingSet[i]
			workingSet[i] = x
		}
	}
}
