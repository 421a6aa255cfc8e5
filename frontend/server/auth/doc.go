// Package auth authenticates requests to the management API by token, session cookie or client
// certificate. It also checks passwords and one-time codes, and throttles clients that guess them.
// The session of a directory user lasts while package login confirms it.
//
// Sources: RFC 6265bis section 4.1.3 "Cookie Name Prefixes".
package auth
