// A button for a kind of fault. Drag it onto a lane, or click it to apply the fault to the leader.
import { useRef } from 'preact/hooks';
import { layout } from '../layout';
import { isSame } from './address';
import { add, editSelected, newFault } from './faults';
import { type RunView, TOOLS, deadline, leaderAt } from './setup';
import { act, now } from './state';

/** The time in seconds that a new fault leaves to one beside it, and to the end of the scenario. */
const GAP = 0.5;
const usualLength = (kind: string, view: RunView) => Math.min(TOOLS[kind].length, deadline(view) / 3);

/** Return a contender that no fault affects at a time in seconds, or else the first one. */
function runningAt(view: RunView, at: number): string {
  const part = view.parts.find(([lane, , condition, , from, to]) => lane < view.contenders && !condition && from <= at * 1e6 && at * 1e6 < to);
  return view.nodes[part?.[0] ?? 0];
}

function addToLeader(kind: string) {
  const { start: { lesson }, setup, view } = now(), end = deadline(view), length = usualLength(kind, view);
  if (lesson && isSame(setup, lesson.before) && lesson.after.faults[setup.faults.length]?.kind === kind) return act();
  // A further fault begins halfway through the last one, because the interesting failures need two at once.
  // Near the end it is shortened. If it began earlier instead, it would cover the other.
  const last = setup.faults.at(-1), preferred = last?.at == null ? end / 6 : last.at + Math.min(last.for ?? length, end - last.at) / 2;
  // If the two conflict, it follows another fault, or else comes before all.
  const ends = setup.faults.flatMap((fault) => fault.candidates ?? fault).flatMap((fault) => (fault.at === null || fault.for === null ? [] : [fault.at + fault.for + GAP]));
  const latest = end - Math.min(GAP, length), times = [...new Set([preferred, ...ends.reverse(), Math.min(GAP, end / 6)])].filter((at) => at < latest);
  const targetAt = (at: number) => (leaderAt(view, at) < 0 ? runningAt(view, at) : 'leader');
  const candidates = [length, length / 3].flatMap((each) => times.map((at) => newFault(kind, at, Math.min(each, latest - at), [targetAt(at)])));
  add(candidates[0], candidates);
}

export function Tool({ kind }: { kind: string }) {
  const { label, icon } = TOOLS[kind];
  const isDragged = useRef(false);
  const grab = (down: PointerEvent) => {
    if (down.button) return;
    const tool = down.currentTarget as HTMLElement;
    let added = false;
    tool.setPointerCapture(down.pointerId);
    const move = (e: PointerEvent) => {
      isDragged.current ||= Math.hypot(e.clientX - down.clientX, e.clientY - down.clientY) > 6;
      const { view } = now(), box = document.querySelector('.stage svg')!.getBoundingClientRect(), g = layout(view, box.width);
      const lane = g.lane(e.clientY - box.top), length = usualLength(kind, view);
      if (!isDragged.current || lane < 0) return;
      const at = Math.min(deadline(view) - length, Math.max(0.3, g.at(e.clientX - box.left) / 1e6 - length / 4)), who = [view.nodes[lane]];
      if (added) editSelected({ at, who, isPicked: true });
      else add(newFault(kind, at, length, who));
      added = true;
    };
    tool.addEventListener('pointermove', move);
    tool.addEventListener('lostpointercapture', () => {
      tool.removeEventListener('pointermove', move);
      setTimeout(() => { isDragged.current = false; }); // after the click with which a mouse ends its drag
    }, { once: true });
  };
  return (
    <button class="tool" onPointerDown={grab} onClick={() => isDragged.current || addToLeader(kind)}>
      <svg width="16" height="16" aria-hidden="true"><path d={icon} /></svg>{label}
    </button>
  );
}
