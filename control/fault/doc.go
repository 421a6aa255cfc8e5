// Package fault turns errors into v1.Error: a status and a code, what was found, and what helps.
package fault
