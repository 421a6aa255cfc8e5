// Package revision lets a client that polls a long list fetch only the entries that have changed.
//
// A revision names one state of a list on one node. It means nothing to another node, or after a restart. Then the client
// gets all entries, as if it had named none.
package revision
