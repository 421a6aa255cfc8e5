// Package alert turns the problems of nodes into alerts that are raised and cleared once, and delivers these
// events to the receivers of ringo.yaml.
//
// # Ledgers
//
// Alerts and events are stored in ledgers. A ledger is an entry of a replicated table, and has a single writer.
// The cluster's ledger is written by the coordinator, usually the leader, which asks all nodes for their problems.
// A node writes to its own ledger the alerts that it raises while it has no cluster or no lease. An alert stays in
// its ledger until it is cleared.
//
// A tracker debounces each ledger: a problem must persist for a while before it is raised, and stay away for a
// while before it is cleared. After a restart, nodes need minutes to find all their problems again. Meanwhile an
// open alert that none of them reports is marked as unconfirmed. One whose problem is known to be gone is marked
// as ended until it is cleared.
//
// An acknowledgement is in a table of its own, so any node can write it. It holds until its alert gets worse, and
// keeps that alert from the receivers that have not heard of it.
//
// A Reporter adds events that are no problems, such as the summaries of backup jobs.
//
// # Delivery
//
// A ledger's events are also the queue of its receivers. For each receiver and ledger, a cursor in the same table
// marks what was delivered. The cursor advances only after the receiver has accepted a message, so a failure may
// repeat an event but does not skip it. A receiver that is new, or whose events were dropped from a full ledger,
// first gets the open alerts. A new receiver gets an unconfirmed alert only once that is confirmed.
//
// A message that the receiver rejects is halved, and a single rejected event is replaced by shorter substitutes.
// One bad event therefore cannot block the queue.
package alert
