// Elements outside of Preact: the consoles, the cluster's map and the messages. What users or guests
// wrote gets in as text nodes only.

// Child is the content of an element; false, null and "" are left out.
export type Child = Node | string | false | null | undefined | Child[]
type Props = Record<string, string | number | boolean | null | undefined | (() => void)>

// h makes an element. Functions are listeners; false and null leave an attribute out.
export function h<Tag extends keyof HTMLElementTagNameMap>(
	tag: Tag,
	props?: Props | null,
	...children: Child[]
): HTMLElementTagNameMap[Tag] {
	const e = document.createElement(tag)
	for (const [name, value] of Object.entries(props ?? {})) {
		if (typeof value === "function") e.addEventListener(name.slice(2), value)
		else if (value !== false && value != null) e.setAttribute(name, value === true ? "" : String(value))
	}
	fill(e, children)
	return e
}

const flat = (c: Child): (Node | string)[] => (Array.isArray(c) ? c.flatMap(flat) : c ? [c] : [])

export const fill = (e: Element, ...children: Child[]): void => e.replaceChildren(...flat(children))

// refill is fill that gives the keyboard's focus to the equal element at the same position.
export function refill(e: Element, ...children: Child[]): void {
	const last = document.activeElement
	if (!last || last === e || !e.contains(last)) {
		fill(e, children)
		return
	}
	const way: number[] = []
	for (let x = last; x !== e; x = x.parentElement!) way.unshift([...x.parentElement!.children].indexOf(x))
	fill(e, children)
	const now = way.reduce<Element | undefined>((x, i) => x?.children[i], e)
	if (now instanceof HTMLElement && now.tagName === last.tagName && now.textContent === last.textContent)
		now.focus({preventScroll: true})
}

// text changes an element's text only if it differs, so that a selection survives.
export function text(e: Element, value: string): void {
	if (e.textContent !== value) e.textContent = value
}

export const button = (label: string, onclick: () => void, props?: Props): HTMLButtonElement =>
	h("button", {type: "button", onclick, ...props}, label)

// releasesKeyboard has Shift-Esc move the focus out of a console, which takes all other keys.
export function releasesKeyboard(console: HTMLElement, to: HTMLElement): void {
	console.addEventListener(
		"keydown",
		e => {
			if (e.key !== "Escape" || !e.shiftKey || e.ctrlKey || e.altKey) return
			e.stopPropagation()
			e.preventDefault()
			to.focus()
		},
		{capture: true},
	)
}
