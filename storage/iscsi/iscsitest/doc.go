// Package iscsitest runs real iSCSI targets for tests: tgt as a process, and LIO in a VM.
//
// Imports allowed: testkit/targettest.
package iscsitest
