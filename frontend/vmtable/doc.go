// Package vmtable writes the list of VMs as a CSV file for spreadsheets.
//
// Sources: RFC 4180; OWASP, CSV Injection.
package vmtable
