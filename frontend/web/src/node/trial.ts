// A change of networks that may cut a node off is on trial until an administrator reaches the node again.
import {api, target} from "../api"
import {changed} from "../state"
import {say} from "../ui/notes"

// followTrial reports the outcome of a change that has just been made. Its requests confirm the change.
export async function followTrial(): Promise<void> {
	const node = target.node
	const ask = () => Promise.race([api("GET /v1/networks/change", {node}).catch(() => null), pause(3000)])
	const first = await ask()
	if (first?.state !== "on-trial") return
	const elsewhere = first.addresses?.length && !first.addresses.includes(location.hostname) && !node
	say(
		`The change is on trial: it is rolled back unless the node is reached within 90 s.${elsewhere ? ` If this page stops working, log in at ${first.addresses?.join(" or ")}.` : ""}`,
	)
	for (const end = Date.now() + 120_000; Date.now() < end;) {
		await pause(1000)
		const now = await ask()
		if (!now || now.state === "on-trial") continue
		say(
			now.state === "kept"
				? "The change of the network is kept."
				: new Error(`The change of the network was rolled back, for lack of ${now.missing?.join(", ")}.`),
		)
		return changed("settings")
	}
}

const pause = (ms: number) => new Promise<null>(done => setTimeout(done, ms, null))
