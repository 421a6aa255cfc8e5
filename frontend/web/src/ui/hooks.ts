// What keeps views up to date.
import {useEffect, useLayoutEffect, useRef, useState} from "preact/hooks"
import {type Measure, needs} from "../overview"
import {type Kind, listen, poll} from "../state"

const batch = 40 // ms in which events are collected, since a connection begins with one for each VM

// useEvents draws a component again after events of some kinds. It returns how often it has.
export function useEvents(...kinds: Kind[]): number {
	const [turn, setTurn] = useState(0)
	useLayoutEffect(() => {
		let timer = 0
		const end = listen((...[kind]) => {
			if (kinds.includes(kind))
				timer ||= setTimeout(() => {
					timer = 0
					setTurn(n => n + 1)
				}, batch)
		})
		return () => {
			end()
			clearTimeout(timer)
		}
	}, [])
	return turn
}

// useInterval calls f every so many ms while the page is visible; 0: never.
export function useInterval(f: () => void, every: number): void {
	const newest = useRef(f)
	newest.current = f
	useEffect(() => {
		const timer =
			every &&
			setInterval(() => {
				if (!document.hidden) newest.current()
			}, every)
		return () => clearInterval(timer)
	}, [every])
}

export const refresh = (): void => void poll().catch(() => {}) // a lost connection has its own message

// useLinks makes the polls fetch the links.
export function useLinks(): void {
	useLayoutEffect(() => {
		needs.links++
		refresh()
		return () => void needs.links--
	}, [])
}

// useMeasures makes the polls fetch some measures of all VMs.
export function useMeasures(names: Measure[]): void {
	useLayoutEffect(() => {
		if (!names.length) return
		needs.measures = {names, due: 0}
		refresh()
		return () => {
			needs.measures = {names: [], due: 0}
		}
	}, [names.join()])
}

const settle = 300 // ms for which a list must stand still before its loads are fetched

// useLoads makes the polls fetch the loads of some VMs of other nodes, by their keys.
export function useLoads(keys: string[]): void {
	useLayoutEffect(() => {
		needs.loads = keys
		const timer = keys.length && setTimeout(refresh, settle)
		return () => {
			clearTimeout(timer)
			needs.loads = []
		}
	}, [keys.join()])
}

// useOwnLoads keeps the loads of some VMs of the shown node current, however many it has. pause is the least ms between two.
export function useOwnLoads(names: string[], pause = 0): void {
	useLayoutEffect(() => {
		needs.ownLoads = {names, pause, due: 0}
		return () => {
			needs.ownLoads = {names: [], pause: 0, due: 0}
		}
	}, [names.join()])
}

export interface Loaded<T> {
	data?: T // the last success
	error?: Error
	reload(): void
}

// useLoad asks the node, and asks again when one of keys changes, after a new login, and every so many
// ms. One request runs at a time: reasons that come up meanwhile cause one more.
export function useLoad<T>(request: () => Promise<T>, keys: unknown[] = [], every = 0): Loaded<T> {
	const [result, setResult] = useState<{data?: T; error?: Error}>({})
	const run = useRef({request, queue: Promise.resolve(), queued: false}).current
	run.request = request
	const reload = (): void => {
		if (run.queued) return
		run.queued = true
		run.queue = run.queue.then(() => {
			run.queued = false
			return run.request().then(
				data => setResult({data}),
				(error: Error) => setResult(last => ({...last, error})),
			)
		})
	}
	useLayoutEffect(reload, [...keys, useEvents("login")])
	useInterval(reload, every)
	return {...result, reload}
}

const spare = 8 // rows beyond the visible ones

// useWindow chooses the rows that a scrolling box shows of a long list. Each is rowHeight pixels
// high. padding, on the rows' parent, takes the place of the others.
export function useWindow<T>(all: T[], rowHeight: number) {
	const [top, setTop] = useState(0)
	const fit = Math.ceil(Math.max(innerHeight, screen.height) / rowHeight) + 2 * spare
	const first = Math.max(0, Math.min(top - spare, all.length - fit))
	const rows = all.slice(first, first + fit)
	return {
		rows,
		padding: {
			paddingTop: `${first * rowHeight}px`,
			paddingBottom: `${(all.length - first - rows.length) * rowHeight}px`,
		},
		onScroll: (e: {currentTarget: Element}) => setTop(Math.floor(e.currentTarget.scrollTop / rowHeight)),
	}
}
