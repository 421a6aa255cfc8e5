// Package alert turns the problems of nodes into alerts that are raised and cleared once, and delivers
// these events to the receivers of ringo.yaml.
//
// Alerts and events are in ledgers, which are entries of a replicated table with one writer each. The
// cluster's ledger is written by its coordinator, usually the leader, which asks all nodes for their
// problems. A node's own ledger gets the alerts that it raises while it has no cluster or no lease. An
// alert stays in its ledger until it is cleared. For each receiver and ledger a cursor in the same table
// marks what was delivered, so the ledger's events are also the receivers' queue.
package alert
