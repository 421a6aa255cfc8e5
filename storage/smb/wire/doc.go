// Package wire is one connection of SMB 2 or 3 (MS-SMB2), with one session and one share: credits, signing,
// encryption and the commands on files. It asks for no oplocks or leases, so a server never speaks unasked.
//
// Dialects before 3.1.1 do not protect the negotiation. A downgrade gains nothing, since all of them are signed,
// and it is the server that insists on encryption.
//
// Imports allowed: internal/locked, internal/panics, storage/share, storage/smb/ntlm.
package wire
