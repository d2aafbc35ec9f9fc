// What the page knows, and how it follows the hand: one run under way at a time, always of the newest setup.
import type { Message, Moment } from '../drawing';
import { ask } from './engine';
import { type Glance, type Picture, type Put, type Setup, type Start, fromAddress, toAddress } from './setup';

export interface State {
  start: Start;
  setup: Setup;
  picture: Picture;
  of: Setup; // what the picture is of
  late: boolean; // it is of an older setup, and nothing new comes
  error: string;
  chosen: Put | null;
  lens: { moment: Moment; messages: Message[] } | null;
  fates: Record<string, { of: Setup; found: Glance | string }>; // what the same faults do to each protocol
  runs: [seed: number, glance: Glance][] | null;
  steps: number; // that can be undone
}

let state = { error: '', late: false, chosen: null, lens: null, fates: {}, runs: null, steps: 0 } as unknown as State;
let redraw = () => {}, queued = false;
export const now = () => state;

export function set(part: Partial<State>) {
  state = { ...state, ...part };
  if (queued) return;
  queued = true;
  queueMicrotask(() => { queued = false; redraw(); });
}

export async function begin(draw: () => void) {
  redraw = draw;
  const start = await ask('start');
  try {
    set({ start, setup: fromAddress(location.hash.slice(1), start) });
  } catch (problem) {
    set({ start, setup: start.setup, error: (problem as Error).message });
  }
  history.replaceState(null, '', '#' + toAddress(start.name, state.setup));
  addEventListener('popstate', () => {
    set({ steps: Math.max(0, state.steps - 1), chosen: null });
    change(fromAddress(location.hash.slice(1), start));
  });
  change({});
}

// Changes ------------------------------------------------------------------------------------------

export function change(part: Partial<Setup>) {
  round++;
  set({ setup: { ...state.setup, ...part }, runs: null });
  waiting = true;
  if (!busy) void follow();
}

export function put(old: Put, part: Partial<Put>) {
  const changed = { ...old, ...part };
  change({ faults: state.setup.faults.map((each) => (each === old ? changed : each)) });
  set({ chosen: changed });
}

/** Change the fault under the hand. A drag must not keep it for itself: `rest` may replace it between two moves. */
export function putChosen(part: Partial<Put>) {
  if (state.chosen) put(state.chosen, part);
}

export function add(kind: string, at: number, length: number, who: string[]) {
  const added = { of: null, kind, moves: true, at, for: length, who };
  change({ faults: [...state.setup.faults, added] });
  set({ chosen: added });
}

export function remove(old: Put) {
  change({ faults: state.setup.faults.filter((each) => each !== old) });
  set({ chosen: null });
}

// Following ----------------------------------------------------------------------------------------

let busy = false, waiting = false, resting = 0;

async function follow() {
  busy = true;
  clearTimeout(resting);
  while (waiting) {
    waiting = false;
    const of = state.setup, slow = setTimeout(() => set({ late: true }), 700);
    try {
      set({ picture: await ask('draw', of), of, error: '', late: false });
    } catch (problem) {
      set({ error: (problem as Error).message, late: true });
    }
    clearTimeout(slow);
  }
  busy = false;
  resting = window.setTimeout(() => void rest(), 250);
}

/** Who led at that moment (s): the lane, -1 for none. */
export function leaderAt(picture: Picture, at: number): number {
  return picture.reigns.filter(([, from, to]) => from < at * 1e6 && to >= at * 1e6).at(-1)?.[0] ?? -1;
}

/** When the hand rests: name the leader as such, keep the step for undo, look again, and ask the other protocols. */
async function rest() {
  const { setup, picture, lens, start } = state;
  if (!picture || state.of !== setup) return;
  // A fault on whoever led just then is about "the leader": so it means the same under other seeds and protocols.
  const meant = setup.faults.map((each) => {
    if (!each.who || each.at === null) return each;
    const leader = picture.nodes[leaderAt(picture, each.at)], who = [...new Set(each.who.map((name) => (name === leader ? 'leader' : name)))];
    return who.join() === each.who.join() ? each : { ...each, who };
  });
  if (meant.some((each, i) => each !== setup.faults[i])) {
    const chosen = state.chosen && meant[setup.faults.indexOf(state.chosen)];
    change({ faults: meant });
    return set({ chosen });
  }
  const address = '#' + toAddress(start.name, setup);
  if (location.hash !== address) {
    history.pushState(null, '', address);
    set({ steps: state.steps + 1 });
  }
  const again = lens && picture.moments.find((each) => each[4] === lens.moment[4]);
  if (lens) void (again ? look(again) : set({ lens: null }));
  await Promise.all(Object.keys(start.protocols).map(async (protocol) => {
    const found = await ask('glance', { ...setup, protocol }).catch((problem: Error) => problem.message);
    if (state.setup === setup) set({ fates: { ...state.fates, [protocol]: { of: setup, found } } });
  }));
}

export async function look(moment: Moment) {
  const of = state.of, messages = await ask('look', of, moment[2], moment[3]);
  if (state.of === of) set({ lens: { moment, messages } });
}

// Many seeds ---------------------------------------------------------------------------------------

export const MANY = 100;
let round = 0;

export async function trySeeds() {
  const mine = ++round, setup = state.setup;
  let next = 0;
  set({ runs: [] });
  await Promise.all(Array.from({ length: 4 }, async () => {
    while (next < MANY && mine === round) {
      const seed = next++, glance = await ask('glance', { ...setup, seed });
      if (mine === round) set({ runs: [...(state.runs ?? []), [seed, glance]] });
    }
  })).catch((problem: Error) => set({ error: problem.message }));
}

/** Open another seed; the dots stay, since they are of the same faults. */
export function open(seed: number) {
  const { runs } = state, mine = round;
  change({ seed });
  round = mine;
  set({ runs });
}
