// Command provider serves the example OpenID provider of ZITADEL's library over TLS, on the listener that
// it inherits as file 3. It adds groups to the example's users, and reads the users anew for each request.
//
// Usage: provider DIR REDIRECT...
//
// DIR has cert, key and users.json, which maps each user to a list of groups.
//
// Imports allowed: none.
package main
