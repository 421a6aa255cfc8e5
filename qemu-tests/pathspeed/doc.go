// Package pathspeed has the loads by which the benchmark measures the cluster's data path. The
// same code runs them in Ringo (pathimage) and on Linux (pathinit).
package pathspeed
