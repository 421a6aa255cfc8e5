// Package dns is the name server of a NAT network. It answers for the names of VMs itself, and
// forwards other queries to the node's servers. It has no cache, and reads only a query's question.
//
// Imports allowed: none.
//
// Sources: RFC 1035, section 4 "Messages"; RFC 6891 (EDNS); RFC 7766 (TCP); RFC 5625 (proxies);
// RFC 5452 (forged answers).
package dns
