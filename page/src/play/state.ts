// The state of the page. At most one run is in progress at a time, and the next one always uses the newest setup.
import type { Cue } from '../cluster/Player';
import type { Animation, CloseUp, Excerpt } from '../drawing';
import { ask } from './engine';
import { type Outcome, type RunView, type FaultSetup, type Setup, type Start, fromAddress, isSame, toAddress } from './setup';

export interface State {
  start: Start;
  setup: Setup;
  view: RunView;
  of: Setup; // the setup that `view` was computed from
  late: boolean; // `view` is outdated, because the next run is slow or failed
  leaving: boolean; // the address names another scenario, which is being loaded
  error: string;
  selected: FaultSetup | null;
  panel: (CloseUp & { excerpt: Excerpt }) | null;
  animation: { of: RunView; data: Animation } | null;
  cue: Cue | null; // where the cursor was last sent, if not to its opening time
  outcomes: Record<string, { of: Setup; outcome: Outcome | string }>; // the outcome of the current faults on each protocol
  runs: [seed: number, outcome: Outcome][] | null;
  acted: boolean; // the action of the lesson has been taken
  watching: boolean; // its run is being played, and the answer is held back
  steps: number; // the number of changes that can be undone
}

let state = { error: '', late: false, selected: null, panel: null, animation: null, cue: null, outcomes: {}, runs: null, steps: 0 } as unknown as State;
let redraw = () => {}, queued = false;
export const now = () => state;

export function set(part: Partial<State>) {
  state = { ...state, ...part };
  if (queued) return;
  queued = true;
  queueMicrotask(() => { queued = false; redraw(); });
}

export function begin(draw: () => void) {
  redraw = draw;
  addEventListener('popstate', () => void followAddress());
  void followAddress();
}

/** Open another lesson or example. */
export function visit(name: string) {
  location.hash = `scenario=${name}`;
}

/** Show the scenario and the setup that the address names. */
async function followAddress() {
  const address = location.hash.slice(1), name = new URLSearchParams(address).get('scenario') ?? '';
  let { start } = state;
  clearTimeout(settleTimer);
  if (name !== start?.name) {
    set({ late: true, leaving: true });
    try {
      start = await ask('start', name);
    } catch (error) {
      return set({ error: (error as Error).message, leaving: false });
    }
    if (address !== location.hash.slice(1)) return; // the user has moved on
    set({ start, view: undefined, error: '', panel: null, animation: null, cue: null, outcomes: {}, steps: 0 });
  }
  const setup = fromAddress(address, start), acted = start.lesson !== null && includesAction(setup, start);
  history.replaceState(null, '', '#' + toAddress(start.name, setup));
  set({ steps: Math.max(0, state.steps - 1), selected: null, leaving: false, acted, watching: false });
  change({ row: undefined, ...setup });
}

/** Return whether the action of a lesson has been taken in a setup. Faults of the student's own leave the question open. */
function includesAction(setup: Setup, { lesson, rows }: Start): boolean {
  const { before, after } = lesson!;
  if (rows.length) return !isSame(setup, before);
  if (after.protocol !== before.protocol) return setup.protocol === after.protocol;
  if (after.fenced !== before.fenced) return setup.fenced === after.fenced;
  return setup.faults.some(({ of }) => of === after.faults.at(-1)!.of);
}

/** Take the action of the lesson. */
export function act() {
  const { after } = state.start.lesson!, { seed, fenced } = state.setup;
  beginWatching();
  change({ ...after, seed, fenced: fenced || after.fenced });
}

/** The run is played once it has been drawn. A lesson with a table has no single run to watch. */
function beginWatching() {
  set({ acted: true, watching: !state.start.rows.length, cue: null });
}

/** Return to the beginning of the lesson. */
export function restart() {
  set({ acted: false, watching: false, cue: null, panel: null, selected: null });
  change({ ...state.start.lesson!.before, row: undefined });
}

// Changes ------------------------------------------------------------------------------------------

export function change(part: Partial<Setup>) {
  generation++;
  set({ setup: { ...state.setup, ...part }, runs: null });
  // A student may also take the action with the ordinary controls, such as a tab or the switch for fencing.
  const { lesson } = state.start;
  if (lesson && !state.acted && isSame(state.setup, lesson.after)) beginWatching();
  waiting = true;
  if (!busy) void rerun();
}

export function editFault(old: FaultSetup, part: Partial<FaultSetup>) {
  const changed = { ...old, ...part };
  change({ faults: state.setup.faults.map((fault) => (fault === old ? changed : fault)) });
  set({ selected: changed });
}

/** Edit the selected fault. A drag must not hold a reference to it, because `settle` may replace it between two moves. */
export function editSelected(part: Partial<FaultSetup>) {
  if (state.selected) editFault(state.selected, part);
}

export function add(kind: string, at: number, length: number, who: string[]) {
  const added = { of: null, kind, moves: true, at, for: length, who };
  change({ faults: [...state.setup.faults, added] });
  set({ selected: added });
}

export function remove(old: FaultSetup) {
  change({ faults: state.setup.faults.filter((fault) => fault !== old) });
  set({ selected: null });
}

// Rerunning ----------------------------------------------------------------------------------------

let busy = false, waiting = false, settleTimer = 0;

async function rerun() {
  busy = true;
  clearTimeout(settleTimer);
  while (waiting) {
    waiting = false;
    const { start, setup: of } = state, slow = setTimeout(() => set({ late: true }), 700);
    try {
      const view = await ask('draw', start.name, of);
      if (state.start === start) set({ view, of, error: '', late: false });
      if (state.watching && !state.cue && of === state.setup) set({ cue: consequences(view, of) });
    } catch (error) {
      if (state.start === start) set({ error: (error as Error).message, late: true });
    }
    clearTimeout(slow);
  }
  busy = false;
  settleTimer = window.setTimeout(() => void settle(), 250);
}

/** Return the part of a lesson's run that shows what its action does: from before its last fault to the last change of leader or new harm. */
function consequences(view: RunView, { faults }: Setup): Cue {
  const margin = view.end / 16, from = Math.max(0, (faults.at(-1)?.at ?? 0) * 1e6 - 1.5 * margin);
  const firstHarms = [...new Set(view.anomalies.map(([, what]) => what))].map((kind) => view.anomalies.find(([, what]) => what === kind)![0]);
  const changes = view.leaderships.flatMap(([, began, ended]) => [began, ended]).filter((at) => at < view.end);
  const last = Math.max(from + 3 * margin, ...firstHarms, ...changes, view.stale[0]?.[1] ?? 0, view.refused[0]?.[1] ?? 0);
  return { from, to: Math.min(view.end, last + margin / 2) };
}

/** Return the lane of the leader at a time in seconds, or -1 if there is none. A leader at 0 was elected in the warm-up. */
export function leaderAt(view: RunView, at: number): number {
  return view.leaderships.filter(([, from, to]) => (from === 0 || from < at * 1e6) && to >= at * 1e6).at(-1)?.[0] ?? -1;
}

/** Once editing pauses: generalise the targets, record an undo step, refresh the excerpt, and run the other protocols. */
async function settle() {
  const { setup, view, panel, start } = state;
  if (!view || state.of !== setup || state.leaving) return;
  // A fault on the node that led at its start targets "leader", so that it means the same under other seeds and protocols.
  const generalised = setup.faults.map((fault) => {
    if (!fault.who || fault.at === null) return fault;
    const leader = view.nodes[leaderAt(view, fault.at)], who = [...new Set(fault.who.map((name) => (name === leader ? 'leader' : name)))];
    return who.join() === fault.who.join() ? fault : { ...fault, who };
  });
  if (generalised.some((fault, i) => fault !== setup.faults[i])) {
    const selected = state.selected && generalised[setup.faults.indexOf(state.selected)];
    change({ faults: generalised });
    return set({ selected });
  }
  const address = '#' + toAddress(start.name, setup);
  if (location.hash !== address) {
    history.pushState(null, '', address);
    set({ steps: state.steps + 1 });
  }
  const again = panel && view.excerpts.find((excerpt) => excerpt[4] === panel.excerpt[4]);
  if (panel) void (again ? openExcerpt(again) : set({ panel: null }));
  if (start.lesson) return; // its tabs show no outcomes
  await Promise.all(Object.keys(start.protocols).map(async (protocol) => {
    const outcome = await ask('glance', start.name, { ...setup, protocol }).catch((error: Error) => error.message);
    if (state.setup === setup) set({ outcomes: { ...state.outcomes, [protocol]: { of: setup, outcome } } });
  }));
}

export async function openExcerpt(excerpt: Excerpt) {
  const of = state.of, closeUp = await ask('look', state.start.name, of, excerpt[2], excerpt[3]);
  if (state.view && state.of === of) set({ panel: { excerpt, ...closeUp } });
}

let isPressed = false;
for (const type of ['pointerdown', 'pointerup', 'pointercancel']) addEventListener(type, () => { isPressed = type === 'pointerdown'; }, { capture: true });

/** Fetch the messages and timers of the run on screen, around a time in µs. */
export async function loadAnimation(at: number): Promise<void> {
  const { start, view, of, setup } = state;
  if (of !== setup && !state.error) return; // another run is about to replace it
  // The engine answers one call at a time, and the lanes must follow a fault that is being dragged.
  if (state.selected && isPressed) return void setTimeout(() => state.view === view && void loadAnimation(at), 100);
  try {
    const data = await ask('watch', start.name, of, Math.round(at));
    if (state.view === view) set({ animation: { of: view, data } });
  } catch (error) {
    if (state.view === view) set({ error: (error as Error).message });
  }
}

// Many seeds ---------------------------------------------------------------------------------------

export const SEED_COUNT = 100;
let generation = 0;

export async function trySeeds() {
  const started = ++generation, { start, setup } = state;
  let next = 0;
  set({ runs: [] });
  await Promise.all(Array.from({ length: 4 }, async () => {
    while (next < SEED_COUNT && started === generation) {
      const seed = next++, outcome = await ask('glance', start.name, { ...setup, seed });
      if (started === generation) set({ runs: [...(state.runs ?? []), [seed, outcome]] });
    }
  })).catch((error: Error) => set({ error: error.message }));
}

/** Open another seed. The dot plot stays, since the faults are the same. */
export function open(seed: number) {
  const { runs } = state, started = generation;
  change({ seed });
  generation = started;
  set({ runs });
}
