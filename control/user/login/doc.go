// Package login authenticates the users of LDAP directories and OpenID Connect providers, maps their groups
// to roles, and keeps asking the directory whether they still have access.
//
// Sources: RFC 4511 "LDAP: The Protocol", RFC 4513 section 5.1.2 "Unauthenticated Authentication Mechanism of
// Simple Bind", RFC 7636 "Proof Key for Code Exchange", OpenID Connect Core 1.0 sections 3.1 and 12.
package login
