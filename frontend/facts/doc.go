// Package facts describes pools, volumes, networks and dynamic memory in words, as rows of a label
// and a text. ringoctl and the console both print them.
package facts
