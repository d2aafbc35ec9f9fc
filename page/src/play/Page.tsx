// Break this cluster: the page of `leadersim play`.
import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { Lanes } from '../Lanes';
import { Lens } from '../Lens';
import { counted, hue, spoken } from '../drawing';
import { layout } from '../layout';
import { Hand, Invitation, sleeves } from './Hand';
import { Seeds } from './Seeds';
import { ask } from './engine';
import { type Glance, type Picture, TOOLS } from './setup';
import { type State, add, change, look, now, open, putChosen, set, trySeeds } from './state';

export function Page({ state }: { state: State }) {
  const stage = useRef<HTMLDivElement>(null);
  const { start, setup, picture, of, lens, chosen, runs } = state;
  if (!picture) {
    return <main>{state.error ? <Trouble error={state.error}><button class="link" onClick={() => change(start.setup)}>Begin with the file as it is</button></Trouble> : <p>Starting…</p>}</main>;
  }
  const shown = setup.faults.map((each) => ({ put: each, found: sleeves(picture, of, setup, each) }));
  const all = shown.flatMap(({ found }) => found);
  return (
    <main class={state.late ? 'late' : ''} data-digest={of === setup ? picture.digest : ''}>
      <Protocols state={state} />
      <Story state={state} />
      <div class="tools">
        {Object.keys(TOOLS).map((kind) => <Tool key={kind} kind={kind} stage={() => stage.current!.querySelector('svg')!} />)}
        {setup.fenced !== null && picture.resources.length > 0 && <label class="fence"><input type="checkbox" checked={setup.fenced} onChange={(e) => change({ fenced: e.currentTarget.checked })} /><i />Fence the store</label>}
      </div>
      <div ref={stage} class="stage">
        <Lanes drawing={picture} fenced={of.fenced ?? false} open={lens?.moment} onLook={(moment) => void look(moment)} onGround={() => set({ chosen: null })}
          over={(g) => <>
            {shown.flatMap(({ put: each, found }, i) => found.map((one, k) => <Hand key={`${i} ${k}`} g={g} all={all} one={one} put={each} picture={picture} chosen={each === chosen} />))}
            {!shown.length && <Invitation g={g} picture={picture} go={(at, length) => add('partition', at, length, ['leader'])} />}
          </>} />
      </div>
      {lens && <Lens key={lens.moment.join()} drawing={picture} {...lens} above={stage.current?.clientWidth ?? 0} close={() => set({ lens: null })} />}
      {runs && <Seeds runs={runs} seed={setup.seed} />}
      <footer>
        <button disabled={!state.steps} onClick={() => history.back()}>Undo</button>
        <button onClick={() => void trySeeds()}>Try 100 seeds</button>
        <button onClick={() => open(setup.seed + 1)}>Another seed</button>
        <Copy name="Copy YAML" text={() => ask('copy', setup)} />
        <Copy name="Copy link" text={async () => location.href} />
        <span>{start.name}, seed {setup.seed}, {picture.digest.slice(0, 8)}</span>
      </footer>
    </main>
  );
}

/** The protocols side by side: under each name what these faults do to it. */
function Protocols({ state: { start, setup, picture, fates } }: { state: State }) {
  const total = (spans: [number, number][]) => spans.reduce((sum, [from, to]) => sum + to - from, 0);
  const here: Glance = [picture.stale.length, total(picture.two_leaders), total(picture.losses)];
  return (
    <fieldset class="protocols">
      <legend class="heard">Protocol</legend>
      {Object.entries(start.protocols).map(([key, name]) => (
        <label key={key}>
          <input type="radio" name="protocol" checked={key === setup.protocol} onChange={() => change({ protocol: key })} />
          <span class={key === setup.protocol || fates[key]?.of === setup ? '' : 'old'}>{name}<Fate of={key === setup.protocol ? here : fates[key]?.found} /></span>
        </label>
      ))}
    </fieldset>
  );
}

function Fate({ of }: { of?: Glance | string }) {
  if (!of || typeof of === 'string') return <small title={of}>{of ? 'cannot run this' : '…'}</small>;
  const [stale, two, down] = of;
  if (stale) return <small class="harm">{counted(stale, 'stale write')}</small>;
  return <small>{down ? `no leader ${spoken(down)}` : two ? `two leaders ${spoken(two)}` : 'steady'}</small>;
}

/** What happened, in the sentences of `leadersim run`, and what to try next. */
function Story({ state }: { state: State }) {
  const { setup, picture, error } = state;
  const damage = picture.stale.length > 0 || picture.harms.length > 0;
  // What a fence has done is the news, not that a leader was lost.
  const [head, ...rest] = picture.refused.length && !damage ? picture.answer.toReversed() : picture.answer;
  if (error) return <Trouble error={error} />;
  if (!setup.faults.length && !damage && !picture.losses.length && picture.reigns.length) return <Untouched picture={picture} />;
  const [what, harm] = damage ? head.split(/: (.*)/) : [head];
  return (
    <div class="story" aria-live="polite">
      <h1>{what}{harm && <>: <em>{harm}</em></>}</h1>
      <p>{rest.join(' ')}{picture.stale.length > 0 && setup.fenced === false && <> The store took writes of an old leader. <button class="link" onClick={() => change({ fenced: true })}>Let a fence refuse them</button></>}</p>
    </div>
  );
}

export const Trouble = ({ error, children }: { error: string; children?: ComponentChildren }) => (
  <div class="story" role="alert">
    <h1>That does not work.</h1>
    <p>{error} {children}</p>
  </div>
);

const Untouched = ({ picture }: { picture: Picture }) => (
  <div class="story" aria-live="polite">
    <h1><b style={{ '--hue': hue(picture.reigns.length - 1) }}>{picture.nodes[picture.reigns.at(-1)![0]]}</b> leads. Break it.</h1>
    <p>Drag one of these onto a lane. The real protocol runs again while you move it.</p>
  </div>
);

/** A kind of fault, to be dragged onto a lane; a click puts it on the leader. */
function Tool({ kind, stage }: { kind: string; stage: () => SVGElement }) {
  const { label, length, icon } = TOOLS[kind];
  const fit = (end: number) => Math.min(length, end / 3);
  const click = () => {
    const { setup, picture } = now(), end = picture.end / 1e6, busy = setup.faults.map((each) => (each.at ?? 0) + (each.for ?? 0));
    add(kind, Math.min(end - fit(end) - 0.5, Math.max(end / 6, ...busy.map((to) => to + 2))), fit(end), ['leader']);
  };
  const grab = (down: PointerEvent) => {
    if (down.button) return;
    const tool = down.currentTarget as HTMLElement;
    let added = false, moved = false;
    tool.setPointerCapture(down.pointerId);
    const move = (e: PointerEvent) => {
      moved ||= Math.hypot(e.clientX - down.clientX, e.clientY - down.clientY) > 6;
      const { picture } = now(), box = stage().getBoundingClientRect(), g = layout(picture, box.width);
      const lane = g.lane(e.clientY - box.top), end = picture.end / 1e6, lasts = fit(end);
      if (!moved || lane < 0) return;
      const at = Math.min(end - lasts, Math.max(0.3, g.at(e.clientX - box.left) / 1e6 - lasts / 4)), who = [picture.nodes[lane]];
      if (added) putChosen({ at, who });
      else add(kind, at, lasts, who);
      added = true;
    };
    tool.addEventListener('pointermove', move);
    const up = (e: PointerEvent) => {
      tool.removeEventListener('pointermove', move);
      if (!moved && e.type === 'pointerup') click();
    };
    tool.addEventListener('pointerup', up, { once: true });
    tool.addEventListener('pointercancel', up, { once: true });
  };
  return (
    <button class="tool" onPointerDown={grab} onKeyDown={(e) => { if (e.key === 'Enter' || e.key === ' ') { e.preventDefault(); click(); } }}>
      <svg width="16" height="16" aria-hidden="true"><path d={icon} /></svg>{label}
    </button>
  );
}

function Copy({ name, text }: { name: string; text: () => Promise<string> }) {
  const copy = async (e: Event) => {
    const button = e.currentTarget as HTMLElement;
    try {
      await navigator.clipboard.writeText(await text());
      button.textContent = 'Copied';
      setTimeout(() => (button.textContent = name), 1200);
    } catch (problem) {
      set({ error: (problem as Error).message });
    }
  };
  return <button onClick={(e) => void copy(e)}>{name}</button>;
}
