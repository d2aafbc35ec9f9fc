// The state of the page. At most one run is in progress at a time, and the next one always uses the newest setup.
import type { Cue } from '../cluster/Player';
import type { Animation, CloseUp, Excerpt } from '../drawing';
import { fromAddress, isSame, toAddress } from './address';
import { Refusal, Unreachable, ask, takeToken } from './engine';
import { type FaultSetup, type Outcome, type RunView, type Setup, type Start, tabsOf } from './setup';

/** Where a message is shown: beside the controls that caused it. */
export type Place = 'top' | 'faults' | 'timeouts' | 'footer';

export interface State {
  start: Start;
  setup: Setup;
  view: RunView;
  of: Setup; // the setup that `view` was computed from
  late: boolean; // `view` is outdated, because the next run is slow or failed
  leaving: boolean; // the address names another scenario, which is being loaded
  error: string; // why the link or the setup cannot be run
  culprit: 'file' | 'link' | 'server'; // what to repair if no scenario can be opened
  place: Place; // of the control that made the setup
  notice: { place: Place; text: string } | null; // any other message, until the next change
  selected: FaultSetup | null;
  panel: (CloseUp & { excerpt: Excerpt }) | null;
  animation: { of: RunView; data: Animation } | null;
  cue: Cue | null; // where the cursor was last sent, if not to its opening time
  outcomes: Record<string, { of: Setup; outcome: Outcome | string }>; // the outcome of the current faults on each protocol
  runs: [seed: number, outcome: Outcome][] | null;
  acted: boolean; // the action of the lesson has been taken
  watching: boolean; // its run is being played, and the answer is held back
  earlier: Setup[]; // the setups that Undo returns to, valid or not
}

let state = { error: '', notice: null, late: false, selected: null, panel: null, animation: null, cue: null, outcomes: {}, runs: null, earlier: [] } as unknown as State;
let redraw = () => {}, queued = false;
export const now = () => state;

export function set(part: Partial<State>) {
  state = { ...state, ...part };
  if (queued) return;
  queued = true;
  queueMicrotask(() => { queued = false; redraw(); });
}

export const notify = (place: Place, text: string) => set({ notice: { place, text } });
const dismissNotice = () => set({ notice: null });

// The address ---------------------------------------------------------------------------------------

// The address always describes the whole scenario, so it cannot tell a reload to read the user's file again.
// The entry of the browser's history says that instead: it survives a reload, but is no part of a link.
let isServed = false, addressTimer = 0;
/** The address that the page has followed last, and the source that the server has last named as its own. */
let followed = '', served = '';
/** The start of the digest that the link has promised for a setup. */
let promised: { of: Setup; digest: string } | null = null;

export function begin(draw: () => void) {
  redraw = draw;
  addEventListener('popstate', () => void (takeToken() && !location.hash ? reconnect() : followAddress(false)));
  takeToken();
  void followAddress(history.state?.isServed === true);
}

/** Carry on with a restarted server, whose address was pasted into this tab. The user's changes stay, unless it serves another scenario. */
async function reconnect() {
  history.replaceState(null, '', '#' + (state.setup ? toAddress(state.start.source, state.setup) : followed));
  const start = await ask('start', '').catch(() => null);
  await followAddress(served !== '' && start?.source !== served);
}

/** Open another lesson or example, as it was left in this tab. */
export function visit(source: string) {
  writeAddress();
  location.hash = sessionStorage.getItem(`address ${source}`) ?? `scenario=${source}`;
}

/** While a setup cannot be run, the address has the one that is still drawn. A reload would otherwise show no controls to repair it with. */
function writeAddress() {
  clearTimeout(addressTimer);
  const { start, setup, view, of, error, leaving } = state;
  if (!setup || leaving) return;
  const address = toAddress(start.source, error && view ? of : setup);
  history.replaceState({ isServed }, '', '#' + address);
  if (start.menu.length && view) sessionStorage.setItem(`address ${start.source}`, address);
}

/** Browsers limit how often the address may change, so it lags behind a drag or a held key. Otherwise, a reload must find the change at once. */
function updateAddress() {
  clearTimeout(addressTimer);
  if (isPressed || isKeyHeld) addressTimer = window.setTimeout(writeAddress, 100);
  else writeAddress();
}

/** Return a link to the scenario on the screen. With the digest of its run, the page that opens it can tell if it gets another.
 * The digest comes first, so that a link which has lost its end still has it. */
export function link(): string {
  const { start, setup, view, of } = state, digest = of === setup ? `digest=${view.digest.slice(0, 8)}&` : '';
  return `${location.origin}${location.pathname}#${digest}${toAddress(start.source, setup)}`;
}

/** Show the scenario and the setup that the address names. If the page `rereads` the user's file and that has changed, show the file instead. */
async function followAddress(rereads: boolean) {
  const address = location.hash.slice(1), parts = new URLSearchParams(address), source = parts.get('scenario') ?? '';
  const hasMovedOn = () => address !== location.hash.slice(1);
  clearTimeout(settleTimer);
  clearTimeout(addressTimer);
  followed = address;
  set({ late: true, leaving: true });
  try {
    const isKnown = !rereads && source === state.start?.source, start = isKnown ? state.start : await ask('start', rereads ? '' : source);
    if (hasMovedOn()) return;
    if (rereads || !source) served = start.source;
    const isEdited = rereads && source !== '' && source !== start.source;
    if (isEdited) {
      // The earlier scenario stays in the browser's history, with its changes. A server of the course has no newer version of it.
      history.replaceState(null, '');
      if (start.lesson) return followAddress(false);
      history.pushState(null, '');
    }
    const setup = fromAddress(isEdited ? '' : address, start), digest = parts.get('digest');
    isServed = rereads || !source || history.state?.isServed === true || (isKnown && isServed);
    promised = digest && !isEdited ? { of: setup, digest } : null;
    if (!isKnown) set({ start, view: undefined, error: '', panel: null, animation: null, cue: null, outcomes: {} });
    set({ earlier: [], leaving: false });
    restore(setup);
    writeAddress();
    if (isEdited) notify('top', 'The served scenario has changed. This is its new run, without the changes that you made on this page. The Back button of your browser returns to them.');
  } catch (error) {
    if (hasMovedOn()) return;
    let culprit: State['culprit'] = error instanceof Unreachable ? 'server' : 'link';
    if (error instanceof Refusal && (rereads || !source)) culprit = 'file';
    set({ start: undefined, setup: undefined, error: (error as Error).message, culprit, leaving: false });
  }
}

// Lessons ------------------------------------------------------------------------------------------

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

/** Change the setup, as one step that can be undone. */
export function change(part: Partial<Setup>) {
  beginStep();
  amend(part);
}

export const beginStep = () => set({ earlier: [...state.earlier, state.setup] });

/** Change the setup within the current step. */
function amend(part: Partial<Setup>) {
  const [key, ...others] = Object.keys(part), hasOwnPlace = !others.length && (key === 'faults' || key === 'timeouts');
  show({ ...state.setup, ...part }, hasOwnPlace ? key : 'top');
  // A student may also take the action with the ordinary controls, such as a tab or the switch for fencing.
  const { lesson } = state.start;
  if (lesson && !state.acted && isSame(state.setup, lesson.after)) beginWatching();
}

function show(setup: Setup, place: Place) {
  generation++;
  set({ setup, place, runs: null });
  // During a drag, an error would flicker, and a notice that goes would shift the lanes under the pointer.
  if (isPressed) addEventListener('pointerup', dismissNotice, { once: true });
  else set({ error: '', notice: null });
  updateAddress();
  waiting = true;
  if (!busy) void rerun();
}

/** Show a setup from a link or from an earlier step. A lesson does not play its run again. */
function restore(setup: Setup, place: Place = 'top') {
  set({ selected: null, acted: state.start.lesson !== null && includesAction(setup, state.start), watching: false });
  show(setup, place);
}

/** Return the position in `earlier` of the setup that Undo returns to, or -1. Steps that changed nothing do not count. */
export const lastStep = ({ earlier, setup }: State) => earlier.findLastIndex((other) => toAddress('', other) !== toAddress('', setup));

export function undo() {
  const step = lastStep(state), setup = state.earlier[step];
  if (!setup) return;
  set({ earlier: state.earlier.slice(0, step) });
  restore(setup, 'footer');
}

let lastAction = Promise.resolve();

/** Do something after the earlier clicks have taken effect. Some of them first have to ask the engine what is valid. */
export function inTurn(place: Place, action: () => void | Promise<void>) {
  lastAction = lastAction.then(action).catch((error: Error) => notify(place, error.message));
}

/** The targets that the user has picked on the page. Those of a file or a link stay as they are written, also if their fault is moved. */
const picked = new WeakSet<string[]>();

export function pick(who: string[]): string[] {
  picked.add(who);
  return who;
}

/** Return a fault as the user has placed it, at whole milliseconds like the faults of a scenario. */
export function place(fault: FaultSetup): FaultSetup {
  const round = (seconds: number | null) => (seconds === null ? null : +seconds.toFixed(3));
  return { ...fault, at: round(fault.at), for: round(fault.for) };
}

export function editFault(old: FaultSetup, part: Partial<FaultSetup>) {
  beginStep();
  set({ selected: old });
  editSelected(part);
}

/** Edit the selected fault within the current step. A drag must not hold a reference to it, because `settle` may replace it between two moves. */
export function editSelected(part: Partial<FaultSetup>) {
  const { selected, setup } = state;
  if (!selected) return;
  const changed = place({ ...selected, ...part });
  amend({ faults: setup.faults.map((fault) => (fault === selected ? changed : fault)) });
  set({ selected: changed });
}

export const newFault = (kind: string, at: number, length: number, who: string[]) => place({ of: null, kind, moves: true, at, for: length, who: pick(who) });

export function add(fault: FaultSetup) {
  change({ faults: [...state.setup.faults, fault] });
  set({ selected: fault });
}

/** Add the first of some faults that the scenario allows. For example, it allows only one partition at a time. */
export async function addValid(candidates: FaultSetup[]) {
  const { start, setup } = state;
  const index = await ask('choose', start.source, candidates.map((fault) => ({ ...setup, faults: [...setup.faults, fault] })));
  if (state.start !== start) throw Error('Another scenario was opened before your change took effect.');
  if (index !== null) add(candidates[index]);
  else if (state.error) notify('faults', 'No fault can be added while the setup cannot be run. Undo your last change first.');
  else notify('faults', 'There is no room for this fault. Shorten or remove another one first.');
}

export function remove(old: FaultSetup) {
  change({ faults: state.setup.faults.filter((fault) => fault !== old) });
  set({ selected: null });
}

// Rerunning ----------------------------------------------------------------------------------------

const OTHER_RUN = 'This is not the run that the sender of the link saw. The link was cut short or edited, or was made with another version of leadersim or of the protocol.';
let busy = false, waiting = false, settleTimer = 0;

async function rerun() {
  busy = true;
  clearTimeout(settleTimer);
  while (waiting && state.setup) {
    waiting = false;
    const { start, setup: of } = state, slow = setTimeout(() => set({ late: true }), 300);
    try {
      const view = await ask('draw', start.source, of);
      if (state.start === start) set({ view, of, error: '', late: false });
      if (promised?.of === of && of === state.setup && !view.digest.startsWith(promised.digest)) notify('top', OTHER_RUN);
      if (state.watching && !state.cue && of === state.setup) set({ cue: consequences(view, of) });
    } catch (error) {
      if (state.setup === of) set({ error: (error as Error).message, late: true, panel: null });
    }
    clearTimeout(slow);
  }
  busy = false;
  updateAddress();
  settleTimer = window.setTimeout(() => void settle(), 250);
}

/** Return the part of a lesson's run that shows what its action does: from before its last fault to the last change of leader or new harm. */
function consequences(view: RunView, { faults }: Setup): Cue {
  const margin = view.end / 16, from = Math.max(0, (faults.at(-1)?.at ?? 0) * 1e6 - 1.5 * margin);
  const firstHarms = [...new Set(view.anomalies.map(([, what]) => what))].map((kind) => view.anomalies.find(([, what]) => what === kind)![0]);
  const changes = view.leaderships.flatMap(([, began, ended]) => [began, ended]).filter((at) => at < view.end);
  const write = Math.max(view.stale[0]?.[1] ?? 0, view.refused[0]?.[1] ?? 0), last = Math.max(from + 3 * margin, ...firstHarms, ...changes, write);
  // Later messages would push a decisive write out of the log.
  return { from, to: last === write ? write : Math.min(view.end, last + margin / 2) };
}

/** Return the lane of the leader at a time in seconds, or -1 if there is none. A leader at 0 was elected in the warm-up. */
export function leaderAt(view: RunView, at: number): number {
  return view.leaderships.filter(([, from, to]) => (from === 0 || from < at * 1e6) && to >= at * 1e6).at(-1)?.[0] ?? -1;
}

/** A fault that is placed on the node that leads at its start targets "leader", so that it means the same under other seeds and protocols. */
function generalise(fault: FaultSetup, view: RunView): FaultSetup {
  if (!fault.who || !picked.has(fault.who) || fault.at === null) return fault;
  const leader = view.nodes[leaderAt(view, fault.at)], who = [...new Set(fault.who.map((name) => (name === leader ? 'leader' : name)))];
  return who.join() === fault.who.join() ? fault : place({ ...fault, who });
}

/** Return the time in seconds before which a fault must begin. A run can end before its duration, or go on after it. */
export const deadline = (view: RunView) => Math.min(view.end, view.duration) / 1e6;

/** Once editing pauses: generalise the targets, refresh the excerpt, and run the other protocols. */
async function settle() {
  const { setup, view, of, panel, start } = state;
  if (!setup || !view || state.leaving) return;
  if (of === setup) {
    const faults = setup.faults.map((fault) => generalise(fault, view));
    if (faults.some((fault, i) => fault !== setup.faults[i])) {
      const selected = state.selected && faults[setup.faults.indexOf(state.selected)];
      amend({ faults });
      return set({ selected });
    }
    const again = panel && view.excerpts.find((excerpt) => excerpt[4] === panel.excerpt[4]);
    if (panel) void (again ? openExcerpt(again) : set({ panel: null }));
  }
  if (start.lesson) return; // its tabs show no outcomes
  await Promise.all(tabsOf(start, setup).map(async ([protocol]) => {
    const outcome = await ask('glance', start.source, { ...setup, protocol }).catch((error: Error) => error.message);
    if (state.setup === setup) set({ outcomes: { ...state.outcomes, [protocol]: { of: setup, outcome } } });
  }));
}

export async function openExcerpt(excerpt: Excerpt) {
  const of = state.of, closeUp = await ask('look', state.start.source, of, excerpt[2], excerpt[3]);
  if (state.view && state.of === of && !state.error) set({ panel: { excerpt, ...closeUp } });
}

let isPressed = false, isKeyHeld = false;
for (const type of ['pointerdown', 'pointerup', 'pointercancel']) addEventListener(type, () => { isPressed = type === 'pointerdown'; }, { capture: true });
for (const type of ['keydown', 'keyup'] as const) addEventListener(type, ({ repeat }) => { isKeyHeld = repeat; }, { capture: true });

/** Fetch the messages and timers of the run on screen, around a time in µs. */
export async function loadAnimation(at: number): Promise<void> {
  const { start, view, of, setup } = state;
  if (!setup) return;
  // The engine answers one call at a time, and the lanes must follow a fault that is being dragged.
  const mayBeReplaced = (of !== setup && !state.error) || (state.selected && isPressed);
  if (mayBeReplaced) return void setTimeout(() => state.view === view && void loadAnimation(at), 100);
  try {
    const data = await ask('watch', start.source, of, Math.round(at));
    if (state.view === view) set({ animation: { of: view, data } });
  } catch (error) {
    if (state.view === view) notify('top', (error as Error).message);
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
      const seed = next++, outcome = await ask('glance', start.source, { ...setup, seed });
      if (started === generation) set({ runs: [...(state.runs ?? []), [seed, outcome]] });
    }
  })).catch((error: Error) => started === generation && notify('footer', error.message));
}

/** Open another seed. The dot plot stays, since the faults are the same. */
export function open(seed: number) {
  const { runs } = state, started = generation;
  change({ seed });
  generation = started;
  set({ runs });
}
