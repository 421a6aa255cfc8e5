// Short messages to the user.
import {button, h} from "../dom"

const maxNotes = 3 // of each kind; the oldest goes
const notes = h("div", {class: "notes"})

// errors is a row of the page's layout, so it covers nothing.
export const errors = h("div", {class: "errors"})

// say shows a text for a while; an error stays until it is closed or its view is left. The same text is shown only once.
export function say(what: string | Error): void {
	const wrong = what instanceof Error
	const list = wrong ? errors : notes
	if (!wrong && !notes.isConnected) document.body.append(notes)
	const message = wrong ? what.message : what
	const note: HTMLElement = h(
		"div",
		{class: wrong ? "note wrong" : "note", role: wrong ? "alert" : "status"},
		h("span", null, message),
		wrong && button("×", () => note.remove(), {class: "quiet", "aria-label": "Close"}),
	)
	for (const old of [...list.children]) if (old.firstChild?.textContent === message) old.remove()
	list.append(note)
	while (list.children.length > maxNotes) list.firstChild?.remove()
	if (!wrong) setTimeout(() => note.remove(), 5000)
}
