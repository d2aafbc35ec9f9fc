// What a click on a node or a link of the cluster does: it adds a fault at the cursor, or ends the one that is in effect.
import type { Action, Editor } from '../cluster/Cluster';
import { spansOf } from './EditableFault';
import { add, editFault, newFault, place, remove } from './faults';
import { type FaultSetup, TOOLS, deadline } from './setup';
import { change, now } from './state';

const ENDINGS: Record<string, string> = { crash: 'Restart', pause: 'Resume', partition: 'Heal the partition', drift: 'Correct the clock' };

/** Return the faults that the user can end, of those that affect a node at a time in µs. */
function inEffect(node: string, at: number): FaultSetup[] {
  const { view, of, setup } = now(), lane = view.nodes.indexOf(node);
  return setup.faults.filter((fault) => fault.at !== null && fault.for !== null
    && spansOf(view, of, setup, fault).some(({ lanes, from, to, missed }) => !missed && lanes.includes(lane) && from <= at + 1 && at + 1 < to));
}

function begin(label: string, kind: string, at: number, who: string[]): Action[] {
  const { view, setup } = now(), end = deadline(view), from = at / 1e6;
  if (from >= end) return [];
  // A pause and a slow clock do their harm when they end. The other faults last until the user ends them.
  const length = kind === 'pause' || kind === 'drift' ? Math.min(TOOLS[kind].length, end / 3) : end - from;
  // If it would conflict with a later fault, it ends where that one begins.
  const waits = setup.faults.map((other) => (other.at ?? 0) - from).filter((wait) => 0 < wait && wait < length).sort((a, b) => b - a);
  const candidates = [length, ...waits].map((each) => newFault(kind, from, each, who));
  return [{ label, apply: () => add(candidates[0], candidates) }];
}

/** Return the action that moves a node to the side that a partition has cut off, or else that of a new partition. */
function partition(node: string, at: number): Action[] {
  const { view, setup } = now(), from = at / 1e6, isPartition = ({ kind, who }: FaultSetup) => kind === 'partition' && who !== null;
  const side = view.nodes.filter((other) => inEffect(other, at).some(isPartition));
  if (!side.length) return begin(TOOLS.partition.label, 'partition', at, [node]);
  if (from >= deadline(view)) return [];
  const old = inEffect(side[0], at).find(isPartition)!, lasted = from - old.at!;
  const who = [...side, node, ...old.who!.filter((name) => view.clients.includes(name))];
  const faults = setup.faults.flatMap((fault) => {
    if (fault !== old) return [fault];
    const joined = place({ ...old, at: from, for: old.for! - lasted, who, isPicked: true });
    return lasted < 0.001 ? [joined] : [place({ ...old, for: lasted }), joined];
  });
  return [{ label: `Join the side of ${side.join(', ')}`, apply: () => change({ faults }) }];
}

function finish(label: string, fault: FaultSetup, at: number): Action {
  const lasted = at / 1e6 - fault.at!;
  return { label, apply: () => (lasted < 0.001 ? remove(fault) : editFault(fault, { for: lasted })) };
}

export const editor: Editor = {
  ofNode(node, at) {
    if (!now().view.nodes.includes(node)) return [];
    const faults = inEffect(node, at), isDown = faults.some(({ kind }) => kind === 'crash');
    return ['crash', 'pause', 'partition', 'drift'].flatMap((kind) => {
      const fault = faults.find((each) => each.kind === kind);
      if (fault) return [finish(ENDINGS[kind], fault, at)];
      if (isDown) return [];
      return kind === 'partition' ? partition(node, at) : begin(TOOLS[kind].label, kind, at, [node]);
    });
  },
  ofLink(one, other, at, isCut) {
    const { nodes } = now().view, ends = [one, other], laned = ends.filter((node) => nodes.includes(node));
    if (!laned.length) return [];
    // By now the leader's name may have been replaced with "leader", so the fault is found by its lanes.
    const [first, second = first] = laned.map((node) => inEffect(node, at).filter(({ kind }) => kind === 'cut'));
    const fault = first.find((each) => second.includes(each) && ends.every((node) => nodes.includes(node) || each.who?.includes(node)));
    const link = `the link between ${one} and ${other}`;
    if (fault) return [finish(`Restore ${link}`, fault, at)];
    return isCut ? [] : begin(`Cut ${link}`, 'cut', at, ends);
  },
};
