// Package networks describes switches, bonds and their traffic for the API.
package networks
