// The keyboard layouts of guests: which keys type a character.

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

const nordic = {shift: `½!"#¤%&/()=?\`QWERTYUIOPÅ^ASDFGHJKLÖÄ*>ZXCVBNM;:_`, dead: "´`¨^~"}
const swedish = {...nordic, plain: "§1234567890+´qwertyuiopå¨asdfghjklöä'<zxcvbnm,.-", altGr: "2@3£4$e€7{8[9]0}+\\¨~<|"}

export const layouts: Record<string, Layout> = {
	"en-us": {
		label: "English (US)",
		plain: "`1234567890-=qwertyuiop[]asdfghjkl;'\\ zxcvbnm,./",
		shift: `~!@#$%^&*()_+QWERTYUIOP{}ASDFGHJKL:"| ZXCVBNM<>?`,
	},
	"en-gb": {
		label: "English (UK)",
		plain: "`1234567890-=qwertyuiop[]asdfghjkl;'#\\zxcvbnm,./",
		shift: `¬!"£$%^&*()_+QWERTYUIOP{}ASDFGHJKL:@~|ZXCVBNM<>?`,
		altGr: "4€",
	},
	da: {
		label: "Danish",
		plain: "½1234567890+´qwertyuiopå¨asdfghjklæø'<zxcvbnm,.-",
		shift: `§!"#¤%&/()=?\`QWERTYUIOPÅ^ASDFGHJKLÆØ*>ZXCVBNM;:_`,
		altGr: "2@3£4$e€7{8[9]0}´|¨~<\\",
		dead: nordic.dead,
	},
	fi: {...swedish, label: "Finnish"},
	fr: {
		label: "French",
		plain: `²&é"'(-è_çà)=azertyuiop^$qsdfghjklmù*<wxcvbn,;:!`,
		shift: " 1234567890°+AZERTYUIOP¨£QSDFGHJKLM%µ>WXCVBN?./§",
		altGr: `é~"#'{([-|è\`_\\ç^à@)]=}e€`,
		dead: "¨",
		deadOnWindows: "¨~`",
	},
	de: {
		label: "German",
		plain: "^1234567890ß´qwertzuiopü+asdfghjklöä#<yxcvbnm,.-",
		shift: `°!"§$%&/()=?\`QWERTZUIOPÜ*ASDFGHJKLÖÄ'>YXCVBNM;:_`,
		altGr: "2²3³7{8[9]0}ß\\q@e€+~<|mµ",
		dead: "^´`",
	},
	"de-ch": {
		label: "German (Switzerland)",
		plain: "§1234567890'^qwertzuiopü¨asdfghjklöä$<yxcvbnm,.-",
		shift: `°+"*ç%&/()=?\`QWERTZUIOPè!ASDFGHJKLéà£>YXCVBNM;:_`,
		altGr: "2@3#7|^~e€ü[¨]ä{$}<\\",
		dead: "^`~¨",
	},
	it: {
		label: "Italian",
		plain: "\\1234567890'ìqwertyuiopè+asdfghjklòàù<zxcvbnm,.-",
		shift: `|!"£$%&/()=?^QWERTYUIOPé*ASDFGHJKLç°§>ZXCVBNM;:_`,
		altGr: "e€è[+]ò@à#é{*}",
	},
	no: {
		label: "Norwegian",
		plain: "|1234567890+\\qwertyuiopå¨asdfghjkløæ'<zxcvbnm,.-",
		shift: `§!"#¤%&/()=?\`QWERTYUIOPÅ^ASDFGHJKLØÆ*>ZXCVBNM;:_`,
		altGr: "2@3£4$e€7{8[9]0}¨~",
		dead: nordic.dead,
	},
	pt: {
		label: "Portuguese",
		plain: "\\1234567890'«qwertyuiop+´asdfghjklçº~<zxcvbnm,.-",
		shift: `|!"#$%&/()=?»QWERTYUIOP*\`ASDFGHJKLÇª^>ZXCVBNM;:_`,
		altGr: "2@3£4§7{8[9]0}e€",
		dead: "´`~^",
	},
	es: {
		label: "Spanish",
		plain: "º1234567890'¡qwertyuiop`+asdfghjklñ´ç<zxcvbnm,.-",
		shift: `ª!"·$%&/()=?¿QWERTYUIOP^*ASDFGHJKLÑ¨Ç>ZXCVBNM;:_`,
		altGr: "º\\1|2@3#4~6¬e€`[+]´{ç}",
		dead: "`^´¨",
		deadOnWindows: "`^´¨~",
	},
	sv: {...swedish, label: "Swedish"},
}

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
