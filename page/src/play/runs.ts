// The runs that follow from the setup. One is drawn at a time, and the next one always uses the newest setup.
import type { Cue } from '../cluster/Player';
import type { Excerpt } from '../drawing';
import { BACKGROUND_CALLS, ask } from './engine';
import { fit, generalise } from './faults';
import { type Outcome, type RunView, type Setup, type Start, tabsOf } from './setup';
import { held, notify, now, set } from './state';

const OTHER_RUN = 'This is not the run that the sender of the link saw. The link was cut short or edited, or was made with another version of leadersim or of the protocol.';
let tried: Setup | undefined, isBusy = false, settleTimer = 0;

/** Bring the view up to date with the setup. */
export async function rerun() {
  const { start, setup, earlier } = now();
  if (isBusy || setup === tried) return;
  isBusy = true;
  tried = setup;
  clearTimeout(settleTimer);
  const slow = setTimeout(() => set({ late: true }), 300);
  try {
    const added = setup.faults.find(({ candidates }) => candidates);
    if (added) await fit(added, added.candidates!);
    if (now().setup === setup) await draw(start, setup);
  } catch (error) {
    // The controls with which to repair the setup need a run, and after a reload there is none yet.
    if (!now().view) await drawLastValid(start, earlier.map((step) => step.setup).reverse()).catch(() => {});
    if (now().setup === setup) set({ error: (error as Error).message, late: true, panel: null });
  }
  clearTimeout(slow);
  isBusy = false;
  settleTimer = window.setTimeout(settle, 250);
  void rerun();
}

async function draw(start: Start, of: Setup) {
  const view = await ask('draw', start.source, of), { setup, promised, watching, cue, outcomes } = now();
  if (now().start === start) set({ view, of, error: '', late: false, outcomes: { ...outcomes, [of.protocol]: { of, outcome: view.outcome } } });
  if (of !== setup) return;
  if (promised?.of === of && !view.digest.startsWith(promised.digest)) notify('top', OTHER_RUN);
  if (watching && !cue) set({ cue: consequences(view, of) });
}

async function drawLastValid(start: Start, setups: Setup[]) {
  const index = await ask('choose', start.source, setups);
  if (index !== null) await draw(start, setups[index]);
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

/** Once editing pauses: generalise the targets, refresh the excerpt, and run the other protocols. */
function settle() {
  const { setup, view, of, panel, start, leaving } = now();
  if (!view || leaving) return;
  if (of === setup) {
    for (const fault of setup.faults) generalise(fault, view);
    if (now().setup !== setup) return;
    const again = panel && view.excerpts.find((excerpt) => excerpt[4] === panel.excerpt[4]);
    if (panel) void (again ? openExcerpt(again) : set({ panel: null }));
  }
  if (start.lesson) return; // its tabs show no outcomes
  const others = tabsOf(start, setup).filter(([protocol]) => protocol !== setup.protocol);
  glance(others.map(([protocol]) => ({ ...setup, protocol })), () => now().setup === setup, ({ protocol }, outcome) => {
    set({ outcomes: { ...now().outcomes, [protocol]: { of: setup, outcome } } });
  });
}

export async function openExcerpt(excerpt: Excerpt) {
  const { start, of } = now(), closeUp = await ask('look', start.source, of, excerpt[2], excerpt[3]);
  if (now().view && now().of === of && !now().error) set({ panel: { excerpt, ...closeUp } });
}

/** Fetch the messages and timers of the run on screen, around a time in µs. */
export async function loadAnimation(at: number): Promise<void> {
  const { start, view, of, setup, error, selected } = now();
  // The engine answers one call at a time, and the lanes must follow a fault that is being dragged.
  const mayBeReplaced = (of !== setup && !error) || (selected && held.pointer);
  if (mayBeReplaced) return void setTimeout(() => now().view === view && void loadAnimation(at), 100);
  try {
    const data = await ask('watch', start.source, of, Math.round(at));
    if (now().view === view) set({ animation: { of: view, data } });
  } catch (error) {
    if (now().view === view) notify('top', (error as Error).message);
  }
}

export const SEED_COUNT = 100;

export function trySeeds() {
  const of = { ...now().setup };
  set({ seeds: { of, runs: [] } });
  glance(Array.from({ length: SEED_COUNT }, (_, seed) => ({ ...of, seed })), () => now().seeds?.of === of, ({ seed }, outcome) => {
    if (typeof outcome === 'string') notify('footer', outcome);
    else set({ seeds: { of, runs: [...now().seeds!.runs, [seed, outcome]] } });
  });
}

const queues = Array.from({ length: BACKGROUND_CALLS }, () => Promise.resolve());

/** Run setups that are not on the screen, a few at a time, and `show` each outcome or error. Once they are no longer wanted, the rest are dropped. */
function glance(setups: Setup[], isWanted: () => boolean, show: (setup: Setup, outcome: Outcome | string) => void) {
  setups.forEach((setup, i) => {
    queues[i % queues.length] = queues[i % queues.length].then(async () => {
      if (!isWanted()) return;
      const outcome = await ask('glance', now().start.source, setup).catch((error: Error) => error.message);
      if (isWanted()) show(setup, outcome);
    });
  });
}
