// Package replicated has small tables that all members of a cluster share, such as secrets and silences
// of alerts. They need no quorum, so a single node has them too, and a witness never gets them. Of two
// changes of one name the later one wins. Each node keeps the tables encrypted on node.state.
//
// Peers, which spreads their changes, does the same for the users.
package replicated
