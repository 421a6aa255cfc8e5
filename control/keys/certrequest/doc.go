// Package certrequest makes certificate requests (PKCS #10), and installs the certificates that answer them.
//
// The private key is made on the node, and is stored only in that node's own record. So such a certificate is not in
// the user directory, which all nodes and the key folder exchange.
//
// A node has at most one pending request. An installed certificate stays in use while its renewal is pending.
package certrequest
