// Package facts describes VMs, pools, volumes, networks and dynamic memory as rows of a label and
// a text. ringoctl and the console both print them.
package facts
