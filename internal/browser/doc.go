// Package browser drives a headless Chromium for tests of pages: real clicks and
// keys at real places, and pictures of what a user sees. The browser reaches this
// machine's own addresses only.
//
// Imports allowed: internal/tier.
//
// Source: Chrome DevTools Protocol, domains Target, Page, Runtime, Input and
// Emulation.
package browser
