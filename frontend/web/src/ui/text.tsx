// A dialog that edits YAML.
import {hasStatus, type Schema} from "../api"
import {dialog} from "./dialog"
import type {Form} from "./form"

// yamlField numbers the lines, since errors name them.
export function yamlField(f: Form<{text: string}>) {
	const lines = Math.max(12, f.values.text.split("\n").length + 1)
	return (
		<div class="yaml">
			<pre aria-hidden="true">{Array.from({length: lines}, (_, i) => i + 1).join("\n")}</pre>
			{f.area("text", "YAML", lines)}
		</div>
	)
}

function difference(was: string, is: string): string {
	const [before, after] = [was.split("\n"), is.split("\n")]
	return [
		...before.filter(l => !after.includes(l)).map(l => `− ${l}`),
		...after.filter(l => !before.includes(l)).map(l => `+ ${l}`),
	]
		.slice(0, 12)
		.join("\n")
}

// editText shows what somebody else has changed meanwhile, before it replaces that.
export async function editText(
	title: string,
	read: () => Promise<Schema["Settings"]>,
	write: (text: string, version: string) => Promise<unknown>,
): Promise<boolean> {
	let seen = await read()
	return dialog({
		title,
		yes: "Save",
		wide: true,
		values: {text: seen.text},
		body: yamlField,
		submit: ({text}) =>
			write(text, seen.version).catch(async e => {
				if (!hasStatus(e, 412)) throw e
				const was = seen.text
				seen = await read()
				if (seen.text === was) return write(text, seen.version) // only the state has changed
				throw new Error(
					`Somebody else has changed these lines meanwhile. Save again to replace their text with yours.\n${difference(was, seen.text)}`,
				)
			}),
	})
}
