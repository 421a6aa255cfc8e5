// Package web is the page by which a browser manages a node. It is served before
// anybody has logged in, so nothing of a node is in it: what it shows it asks of the
// API (package api/v1) with the user's session.
//
// The page is TypeScript with Preact, in src. "make page" bundles it into static/app, and fetches
// xterm.js and noVNC; without that there is no page. "make lint" checks it against types that
// are generated from the API's OpenAPI file. What guests and users wrote gets into the page as
// text nodes only.
package web
