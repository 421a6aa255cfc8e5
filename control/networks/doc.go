// Package networks describes switches, bonds and their traffic for the API, tests paths, and tells the node
// which addresses are its cluster's.
package networks
