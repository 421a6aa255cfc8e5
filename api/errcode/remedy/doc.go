// Package remedy names the actions that errors, problems and warnings suggest, where the words for them depend on the front end.
//
// A new remedy needs its words in api/advice, for ringoctl, and in the page's remedies.ts. A test demands both.
// Names travel in the API's answers, so a released name keeps its meaning.
//
// Imports allowed: api/errcode.
package remedy
