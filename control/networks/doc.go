// Package networks describes switches, bonds and their traffic for the API, and tells the node
// which addresses are its cluster's.
package networks
