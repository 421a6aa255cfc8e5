// Package manualtest generates the tables of docs/reference from the code, and fails when one is stale.
// "go test ./ctl/manualtest -update" rewrites what stands between the lines "<!-- generated: KIND -->"
// and "<!-- end -->" of each page.
package manualtest
