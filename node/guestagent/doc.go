// Package guestagent is the client of QEMU's guest agent. The guest is hostile: each answer has a
// bound and a timeout, each request begins with a resynchronization, and nothing of an answer
// leaves the package unchecked.
//
// Source: QEMU Guest Agent Protocol Reference.
package guestagent
