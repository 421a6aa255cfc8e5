// Package fault turns errors into v1.Error: a status, what was found, and what helps.
package fault
