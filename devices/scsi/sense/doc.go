// Package sense has the reasons for which a guest's SCSI disk or CD drive ends a command with CHECK CONDITION.
//
// Imports allowed: none.
//
// Source: SCSI Primary Commands 3 (SPC-3), section 4.5 "Sense data".
package sense
