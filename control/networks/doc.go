// Package networks describes switches, bonds and their traffic for the API, and tests network paths. It also tells
// the node the addresses of its cluster's members.
package networks
