// Dragging by mouse, pen, or finger after a short press. The browser's own dragging does not
// know fingers.
import {h} from "../dom"

const far = 6 // pixels until a press is a drag
const press = 350 // milliseconds until a finger drags and does not scroll

let current: HTMLElement | null = null

let pressed = false

const released = () => {
	pressed = false
}

document.addEventListener(
	"pointerdown",
	e => {
		pressed = e.button === 0
	},
	true,
)
document.addEventListener("click", released, true)
document.addEventListener("contextmenu", released, true) // the menu gets what follows
window.addEventListener("blur", released)
for (const name of ["pointerup", "pointercancel"]) document.addEventListener(name, () => setTimeout(released, 50), true) // a click may follow

// busy tells whether somebody drags or presses something. What is under the pointer must stay
// then: a button that is made anew gets no click.
export const busy = () => pressed || current !== null

interface Handlers {
	begin(): void
	over(target: HTMLElement | null): void
	drop(target: HTMLElement): void
	end(): void
}

// draggable lets an element be dragged. over(target) is called with what is under the pointer
// among the elements that a selector names, or null, and drop(target) at the end; end is called
// in any case.
export function draggable(element: HTMLElement, selector: string, {begin, over, drop, end}: Handlers): void {
	const under = (e: PointerEvent) =>
		document.elementFromPoint(e.clientX, e.clientY)?.closest<HTMLElement>(selector) ?? null
	element.addEventListener("pointerdown", first => {
		if (first.button !== 0 || current) return
		const finger = first.pointerType === "touch"
		let ghost: HTMLElement | null = null
		let at: HTMLElement | null = null
		let timer = 0
		const place = (e: PointerEvent) => {
			ghost!.style.transform = `translate(${e.clientX + 12}px, ${e.clientY + 8}px)`
			const now = under(e)
			if (now === at) return
			at = now
			over(at)
		}
		const start = (e: PointerEvent) => {
			clearTimeout(timer)
			ghost = h("div", {class: "ghost", "aria-hidden": "true"}, element.textContent)
			document.body.append(ghost)
			current = element
			begin()
			place(e)
		}
		const stop = (dropped = false): void => {
			clearTimeout(timer)
			for (const [name, f] of all) document.removeEventListener(name, f as EventListener, true)
			if (!ghost) return
			ghost.remove()
			current = null
			released()
			end()
			if (dropped && at) drop(at)
			// The click that may follow is part of the drag.
			const swallow = (e: Event) => {
				e.stopPropagation()
				e.preventDefault()
			}
			document.addEventListener("click", swallow, {capture: true, once: true})
			setTimeout(() => document.removeEventListener("click", swallow, true))
		}
		const all: [string, (e: PointerEvent & KeyboardEvent) => void][] = [
			[
				"pointermove",
				e => {
					if (e.pointerId !== first.pointerId) return
					if (ghost) return place(e)
					if (Math.hypot(e.clientX - first.clientX, e.clientY - first.clientY) < far) return
					if (finger)
						stop() // it scrolls
					else start(e)
				},
			],
			[
				"pointerup",
				e => {
					if (e.pointerId === first.pointerId) stop(true)
				},
			],
			[
				"pointercancel",
				e => {
					if (e.pointerId === first.pointerId) stop()
				},
			],
			[
				"keydown",
				e => {
					if (e.key !== "Escape" || !ghost) return
					e.stopPropagation()
					stop()
				},
			],
		]
		for (const [name, f] of all) document.addEventListener(name, f as EventListener, true)
		if (finger) timer = setTimeout(() => start(first), press)
	})
	element.addEventListener(
		"touchmove",
		e => {
			if (current) e.preventDefault()
		},
		{passive: false},
	)
	element.addEventListener("contextmenu", e => {
		if (current) e.preventDefault()
	})
}
