// Package recovercmd implements ringoctl cluster recover. It makes a new cluster of the nodes that have survived the
// loss of a majority, by the requests that an administrator would send by hand.
//
// The old cluster's log is never continued. Its lost nodes may come back and form a majority again, so the new cluster
// has another ID, and fences the old one from the pools.
package recovercmd
