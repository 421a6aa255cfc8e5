// What the user can do with an object. Its buttons, its context menu and the palette all offer the same list.
import {may, type Right, type Role} from "../state"
import {Button, Buttons, Menu} from "./parts"

export interface Command {
	label: string
	run(): unknown
	role?: Role | Right // that it needs; the default is administer
	refusal?: string // why it cannot be done now
	look?: string
	rare?: boolean // it is in the menu More
}

// offered keeps the entries of a list that are there, and that the user's role allows.
export const offered = <C extends Pick<Command, "role">>(all: (C | false | undefined)[]): C[] =>
	all.flatMap(c => (c && may(c.role ?? "administer") ? [c] : []))

const button = ({label, look, refusal, run}: Command) => (
	<Button key={label} look={look} disabled={!!refusal} title={refusal} run={run}>
		{label}
	</Button>
)

export function Commands({all}: {all: Command[]}) {
	const rare = all.filter(c => c.rare)
	return (
		<Buttons>
			{all.filter(c => !c.rare).map(button)}
			{rare.length > 0 && <Menu label="More">{rare.map(button)}</Menu>}
		</Buttons>
	)
}

// download has the browser save the answer to a request.
export function download(href: string, name: string): void {
	Object.assign(document.createElement("a"), {href, download: name}).click()
}
