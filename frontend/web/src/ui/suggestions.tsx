// What a text field offers while the user types. The field still takes anything else.
import {words} from "../format"
import {useLoad} from "./hooks"

export interface Offer {
	load(): string[] | Promise<string[]>
	several?: boolean // the field is a list, and the offer is for its last entry
}

const most = 200 // a browser draws them all

// Suggestions is empty until the offer is loaded, and if that fails.
export function Suggestions({id, offer, typed}: {id: string; offer: Offer; typed: string}) {
	const all = useLoad(async () => [...new Set(await offer.load())]).data ?? []
	const last = offer.several ? /[^\s,]*$/.exec(typed)![0] : typed
	const before = typed.slice(0, typed.length - last.length)
	const fitting = all.filter(s => s.toLowerCase().includes(last.toLowerCase()) && !words(before).includes(s))
	return (
		<datalist id={id}>
			{fitting.slice(0, most).map(s => (
				<option value={before + s} />
			))}
		</datalist>
	)
}
