// Package smtptest has SMTP servers for tests: a model that can misbehave, and OpenSMTPD on loopback.
//
// Imports allowed: none.
package smtptest
