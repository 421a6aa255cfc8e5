// Package fault turns errors into v1.Error: a status, what was found, and what helps.
//
// Imports allowed: api/bundle, api/v1, and the packages whose errors it classifies.
package fault
