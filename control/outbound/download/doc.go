// Package download reads a file from a web server, and resumes after a broken connection. Each request, also one
// that follows a redirect, goes through package outbound. No message has a URL's credentials, path or query, any
// of which may be a secret.
//
// Sources: RFC 9110, sections 8.8 (validators), 13.1.5 (If-Range), 14 (ranges) and 15.4 (redirects).
package download
