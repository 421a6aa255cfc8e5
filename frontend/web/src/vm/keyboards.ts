// The keyboard layouts of guests: which keys type a character. The node types by the same file.
import shared from "../../../keystroke/layouts.json"

// keys are the codes of the keys that have characters, row by row.
const letters = (row: string) => [...row].map(c => `Key${c}`)
const keys = [
	"Backquote",
	...[..."1234567890"].map(c => `Digit${c}`),
	"Minus",
	"Equal",
	...letters("QWERTYUIOP"),
	"BracketLeft",
	"BracketRight",
	...letters("ASDFGHJKL"),
	"Semicolon",
	"Quote",
	"Backslash",
	"IntlBackslash",
	...letters("ZXCVBNM"),
	"Comma",
	"Period",
	"Slash",
]

interface Layout {
	label: string
	plain: string // one character for each entry of keys; a space means no character
	shift: string
	altGr?: string // pairs of a key's plain character and the one with AltGr
	dead?: string // dead keys: characters that appear only after a space is typed
	deadOnWindows?: string // the dead keys on Windows, if they differ
}

export const layouts: Record<string, Layout> = shared

export const keyboards = Object.entries(layouts).map(([name, l]) => [name, l.label] as const)

// strokesOf returns the sequence of key combinations that types a character, or
// null if the layout cannot type it.
export function strokesOf(c: string, l: Layout, windows: boolean): string[][] | null {
	const blank = {" ": "Space", "\n": "Enter", "\t": "Tab"}[c]
	if (blank) return [[blank]]
	const direct = (c: string) =>
		l.plain.includes(c)
			? [keys[l.plain.indexOf(c)]!]
			: l.shift.includes(c)
				? ["ShiftLeft", keys[l.shift.indexOf(c)]!]
				: null
	const pair = l.altGr?.match(/../g)?.find(pair => pair[1] === c)
	const stroke = pair ? ["AltRight", ...direct(pair[0]!)!] : direct(c)
	return stroke && (((windows && l.deadOnWindows) || l.dead)?.includes(c) ? [stroke, ["Space"]] : [stroke])
}
