// Questions to the user, and words to him.
import {button, h} from "./dom.js"

const maxNotes = 3 // of each kind; the oldest goes
const notes = h("div", {class: "notes"})
let errors = null

// errorList makes the place for errors. It is a row of the page's layout, so it covers nothing.
export const errorList = () => errors = h("div", {class: "errors"})

// say shows a short text for a while; errors stay until they are closed. The same text is
// shown only once.
export function say(what) {
	const wrong = what instanceof Error
	const list = wrong ? errors ?? errorList() : notes
	if (!list.isConnected) document.body.append(list)
	const message = wrong ? what.message : what
	const note = h("div", {class: wrong ? "note wrong" : "note", role: wrong ? "alert" : "status"}, h("span", null, message),
		wrong && button("×", () => note.remove(), {class: "quiet", "aria-label": "Close"}))
	for (const old of [...list.children]) if (old.firstChild.textContent === message) old.remove()
	list.append(note)
	while (list.children.length > maxNotes) list.firstChild.remove()
	if (wrong) note.scrollIntoView({block: "nearest"})
	else setTimeout(() => note.remove(), 5000)
}

// ask shows a dialog and gives true, or what result returns, if the user agrees. An error
// in result is shown, and the dialog stays.
export function ask(title, content, yes, {danger, result} = {}) {
	return new Promise(resolve => {
		const wrong = h("p", {class: "wrong", role: "alert"})
		const ok = h("button", {class: danger ? "danger" : "main"}, yes)
		const form = h("form", {onsubmit: async e => {
			e.preventDefault()
			ok.disabled = true
			wrong.textContent = ""
			try {
				const value = result ? await result() : true
				dialog.close()
				resolve(value ?? true)
			} catch (e) {
				wrong.textContent = e.message
			} finally {
				ok.disabled = false
			}
		}}, h("h2", null, title), typeof content === "string" ? h("p", null, content) : content, wrong,
		h("div", {class: "buttons"}, button("Cancel", () => dialog.close()), ok))
		const dialog = h("dialog", {onclose: () => {
			dialog.remove()
			resolve(null)
		}}, form)
		document.body.append(dialog)
		dialog.showModal()
	})
}

export function closeDialogs() {
	for (const d of document.querySelectorAll("dialog")) d.close()
}
