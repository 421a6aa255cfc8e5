// What follows a change of users, tokens or certificates.
import type {Schema} from "../api"
import {warningsOf} from "../remedies"
import {inform} from "../ui/dialog"
import {say} from "../ui/notes"
import {Button, Hint} from "../ui/parts"

export const Secret = ({text}: {text: string}) => (
	<p class="secret">
		<code>{text}</code>
		<Button run={() => navigator.clipboard.writeText(text).then(() => say("Copied."))}>Copy</Button>
	</p>
)

export const showOnce = (title: string, secret: string): void =>
	void inform(
		title,
		<>
			<Secret text={secret} />
			<Hint>Copy it now: it is not shown again.</Hint>
		</>,
	)

// reportChange shows the nodes that lack a change, and the password that it has generated for a user.
export function reportChange(change: Schema["AccessChange"] & Schema["Applied"], user?: string): void {
	if (change.warnings?.length) say(new Error(`Warning: ${warningsOf(change).join("; ")}`))
	if (change.password) showOnce(`Password of ${user}`, change.password)
}
