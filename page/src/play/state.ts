// The state of the page. Only `commit` changes the student's work, and the storage and the address follow at once.
import type { Cue } from '../cluster/Player';
import type { Animation, CloseUp, Excerpt } from '../drawing';
import { isSame, toAddress } from './address';
import type { FaultSetup, Outcome, RunView, Setup, Start } from './setup';
import { type Step, type Work, actionOf, includesAction, lastStep, saveWork } from './work';

/** Where a message is shown: beside the controls that caused it. */
export type Place = 'top' | 'faults' | 'timeouts' | 'footer';

/** What the page shows besides the work. A reload may lose all of it. */
interface Screen {
  start: Start;
  leaving: boolean; // the address names a scenario that is not open yet
  failure: { text: string; culprit: 'file' | 'link' | 'server' } | null; // why that scenario cannot be opened
  promised: { of: Setup; digest: string } | null; // the start of the digest that a link has for its run
  view: RunView;
  of: Setup; // the setup that `view` was computed from
  late: boolean; // `view` is outdated, because the next run is slow or failed
  error: string; // why the setup cannot be run
  place: Place; // of the control that made the setup
  notice: { place: Place; text: string } | null; // any other message, until the next change
  selected: FaultSetup | null;
  panel: (CloseUp & { excerpt: Excerpt }) | null;
  animation: { of: RunView; data: Animation } | null;
  cue: Cue | null; // where the cursor was last sent, if not to its opening time
  outcomes: Record<string, { of: Setup; outcome: Outcome | string }>; // the outcome of the current faults on each protocol
  seeds: { of: Setup; runs: [seed: number, outcome: Outcome][] } | null;
  watching: boolean; // the run of the lesson's action is being played, and the answer is held back
}
export type State = Readonly<Work & Screen>;

const MAX_STEPS = 100;
let state = {} as State;
let listener = () => {}, queued = false;
export const now = () => state;
export const subscribe = (next: () => void) => { listener = next; };

export function set(part: Partial<Screen>) {
  state = { ...state, ...part };
  if (queued) return;
  queued = true;
  queueMicrotask(() => { queued = false; listener(); });
}

export const notify = (place: Place, text: string) => set({ notice: { place, text } });

export const held = { pointer: false, key: false };
for (const type of ['pointerdown', 'pointerup', 'pointercancel']) addEventListener(type, () => { held.pointer = type === 'pointerdown'; }, { capture: true });
for (const type of ['keydown', 'keyup'] as const) addEventListener(type, ({ repeat }) => { held.key = repeat; }, { capture: true });

let addressTimer = 0;

export function commit(part: Partial<Work>, place: Place = 'top') {
  const before = state.setup;
  state = { ...state, ...part };
  saveWork(state.start.source, state);
  // Browsers limit how often the address may change, so it lags behind a drag or a held key.
  clearTimeout(addressTimer);
  if (held.pointer || held.key) addressTimer = window.setTimeout(writeAddress, 100);
  else writeAddress();
  // The dot plot stays when another of its seeds is opened.
  set({ seeds: state.seeds && isSame(state.seeds.of, state.setup) ? state.seeds : null });
  if (state.setup === before) return;
  set({ place, selected: state.setup.faults.find((fault) => fault === state.selected) ?? null });
  // During a drag, an error would flicker, and a notice that goes would shift the lanes under the pointer.
  if (held.pointer) addEventListener('pointerup', () => set({ notice: null }), { once: true });
  else set({ error: '', notice: null });
}

function writeAddress() {
  if (!state.leaving) history.replaceState(history.state, '', '#' + toAddress(state.start.source, state.setup));
}

/** Change the work, as one step that can be undone. */
export function step(part: Partial<Step>, place?: Place) {
  const { setup, prediction, acted, wasFenced, earlier } = state;
  commit({ ...part, earlier: [...earlier, { setup, prediction, acted, wasFenced }].slice(-MAX_STEPS) }, place);
}

/** Change the setup, as a new step or, with `commit`, within the current one. */
export function change(part: Partial<Setup>, apply = step) {
  const { start, acted, setup: before } = state, setup = { ...before, ...part };
  const [key, ...others] = Object.keys(part), hasOwnPlace = !others.length && (key === 'faults' || key === 'timeouts');
  // A student may take the action of a lesson with any control, such as a tab or the switch for fencing.
  const acts = !acted && includesAction(setup, start.lesson);
  if (acts) set({ watching: !start.rows.length, cue: null }); // a lesson with a table has no single run to watch
  apply(acts ? { setup, acted: true, wasFenced: before.fenced === true } : { setup }, hasOwnPlace ? key : 'top');
}

/** Take the action of the lesson. */
export const act = () => change(actionOf(state.start.lesson!, state.setup));

export function startOver() {
  set({ watching: false, cue: null, panel: null });
  step({ setup: state.start.lesson!.before, prediction: '', acted: false });
}

export function undo() {
  const { earlier } = state, index = lastStep(state);
  if (index < 0) return;
  set({ watching: false });
  commit({ ...earlier[index], earlier: earlier.slice(0, index) }, 'footer');
}
