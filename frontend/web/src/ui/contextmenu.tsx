// A menu at the pointer, or at the keyboard's focus.
import {render} from "preact"
import type {Command} from "./commands"
import {say} from "./notes"

// moveFocus handles the keys that move within a menu. A letter goes to the next item that begins with it.
function moveFocus(menu: HTMLElement, key: string): boolean {
	const items = [...menu.querySelectorAll("button")]
	const at = items.indexOf(document.activeElement as HTMLButtonElement)
	const following = [...items.slice(at + 1), ...items.slice(0, at + 1)]
	const byKey: Record<string, HTMLElement | undefined> = {
		ArrowDown: following[0],
		ArrowUp: following.at(-2),
		Home: items[0],
		End: items.at(-1),
	}
	const next = byKey[key] ?? following.find(i => i.textContent.charAt(0).toLowerCase() === key)
	next?.focus()
	return !!next
}

// place keeps a menu within the window.
function place(menu: HTMLElement, x: number, y: number): void {
	const {width, height} = menu.getBoundingClientRect()
	menu.style.left = `${Math.max(0, Math.min(x, innerWidth - width))}px`
	menu.style.top = `${Math.max(0, Math.min(y, innerHeight - height))}px`
}

function open(x: number, y: number, title: string, groups: Command[][]): void {
	const opener = document.activeElement as HTMLElement | null
	const menu = document.body.appendChild(document.createElement("div"))
	Object.assign(menu, {className: "context", role: "menu", ariaLabel: title, tabIndex: -1})
	const closed = new AbortController()
	const close = () => {
		closed.abort()
		render(null, menu)
		menu.remove()
	}
	const leave = () => {
		close()
		opener?.focus()
	}
	const choose = ({refusal, run}: Command) => {
		if (refusal) return
		leave()
		void (async () => run())().catch(say)
	}
	// A refused item keeps the focus, so that its reason can be read.
	const item = (c: Command) => (
		<button
			type="button"
			role="menuitem"
			tabIndex={-1}
			aria-disabled={!!c.refusal}
			title={c.refusal}
			onClick={() => choose(c)}
		>
			{c.label}
		</button>
	)
	render(
		[<strong aria-hidden="true">{title}</strong>, groups.filter(g => g.length).map(g => [<hr />, ...g.map(item)])],
		menu,
	)
	const {signal} = closed
	menu.addEventListener("keydown", e => {
		if (e.key === "Escape" || e.key === "Tab") leave()
		else if (!moveFocus(menu, e.key)) return
		e.preventDefault()
	})
	menu.addEventListener("contextmenu", e => e.preventDefault())
	menu.addEventListener("focusout", e => menu.contains(e.relatedTarget as Node) || close(), {signal})
	addEventListener("hashchange", close, {signal})
	place(menu, x, y)
	menu.querySelector("button")?.focus()
}

// withMenu returns the event handlers of an element that has a context menu. With Shift, the mouse gets the browser's own.
export const withMenu = (title: string, groups: () => Command[][]) => ({
	onContextMenu(e: MouseEvent) {
		if (e.shiftKey) return
		e.preventDefault()
		open(e.clientX, e.clientY, title, groups())
	},
	// Not every system makes a contextmenu event of these keys.
	onKeyDown(e: KeyboardEvent) {
		if (e.key !== "ContextMenu" && !(e.key === "F10" && e.shiftKey)) return
		e.preventDefault()
		const {left, bottom} = (e.target as Element).getBoundingClientRect()
		open(left, bottom, title, groups())
	},
})
