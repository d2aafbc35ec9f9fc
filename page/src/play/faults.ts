// Adding, editing and removing the faults of the setup.
import { ask } from './engine';
import { type FaultSetup, type RunView, leaderAt } from './setup';
import { change, commit, notify, now, set, step } from './state';

/** Return a fault as the user has placed it, at whole milliseconds like the faults of a scenario. */
export function place({ candidates: _, ...fault }: FaultSetup): FaultSetup {
  const round = (seconds: number | null) => (seconds === null ? null : +seconds.toFixed(3));
  return { ...fault, at: round(fault.at), for: round(fault.for) };
}

export const newFault = (kind: string, at: number, length: number, who: string[]) => place({ of: null, kind, moves: true, at, for: length, who, isPicked: true });

/** Add a fault at once. If it has `candidates`, `fit` later replaces it with one of them. */
export function add(fault: FaultSetup, candidates?: FaultSetup[]) {
  const added = candidates ? { ...fault, candidates } : fault;
  change({ faults: [...now().setup.faults, added] });
  set({ selected: added });
}

export function editFault(old: FaultSetup, part: Partial<FaultSetup>, apply = step) {
  const changed = place({ ...old, ...part }), isSelected = now().selected === old;
  change({ faults: now().setup.faults.map((fault) => (fault === old ? changed : fault)) }, apply);
  if (isSelected) set({ selected: changed });
}

/** Edit the selected fault within the current step. A drag must not hold a reference to it, because `generalise` may replace it between two moves. */
export function editSelected(part: Partial<FaultSetup>) {
  const { selected } = now();
  if (selected) editFault(selected, part, commit);
}

export function remove(old: FaultSetup, apply = step) {
  change({ faults: now().setup.faults.filter((fault) => fault !== old) }, apply);
}

/** Replace a new fault with the first of its candidates that the scenario allows. For example, it allows only one partition at a time. */
export async function fit(fault: FaultSetup, candidates: FaultSetup[]) {
  const { start, setup } = now(), others = setup.faults.filter((other) => !other.candidates);
  const choices = [...candidates.map((each) => [...others, each]), others];
  const index = await ask('choose', start.source, choices.map((faults) => ({ ...setup, faults })));
  // If the setup cannot even be run without the fault, the fault waits until the user has repaired it.
  if (index === null || !now().setup.faults.includes(fault)) return;
  if (index < candidates.length) return editFault(fault, candidates[index], commit);
  remove(fault, commit);
  notify('faults', 'There is no room for this fault. Shorten or remove another one first.');
}

/** A fault that is placed on the node that leads at its start targets "leader", so that it means the same under other seeds and protocols. */
export function generalise(fault: FaultSetup, view: RunView) {
  if (!fault.who || !fault.isPicked || fault.at === null) return;
  const leader = view.nodes[leaderAt(view, fault.at)], who = [...new Set(fault.who.map((name) => (name === leader ? 'leader' : name)))];
  if (who.join() !== fault.who.join()) editFault(fault, { who, isPicked: false }, commit);
}
