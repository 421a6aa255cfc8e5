// Package web is the page by which a browser manages a node. It is served before
// anybody has logged in, so nothing of a node is in it: what it shows it asks of the
// API (package api/v1) with the user's session.
//
// The page consists of ES modules, without a bundler. New ones are TypeScript in src/app,
// which "make page" compiles to static/app; src/*.d.ts declare what they use of the
// JavaScript modules in static. That target also fetches the terminal into static/xterm.
// Without it the page has no trash and no consoles.
// What guests and users wrote gets into the page as text nodes only (dom.js).
//
// Imports allowed: none.
package web
