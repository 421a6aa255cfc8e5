// Package fault turns errors into the API's answers, and makes the errors about the fields of a request.
// Package errcode says how an error gets its code.
package fault
