// The page of `leadersim play`.
import { useMemo } from 'preact/hooks';
import { Player, openingTime } from '../cluster/Player';
import { Lanes } from '../Lanes';
import { ExcerptPanel } from '../ExcerptPanel';
import { type Excerpt, hue } from '../drawing';
import { Comparison, LessonText, Menu, showAnswer } from './Course';
import { EditableFault, Suggestion, spansOf } from './EditableFault';
import { Failure, Messages } from './Messages';
import { Seeds } from './Seeds';
import { Timeouts, describeTimeout } from './Timeouts';
import { Tool } from './Tool';
import { isSame, toAddress } from './address';
import { editor } from './editor';
import { ask } from './engine';
import { loadAnimation, openExcerpt, trySeeds } from './runs';
import { type Answer, type Outcome, type RunView, TOOLS, tabsOf, tone } from './setup';
import { type State, change, notify, now, set, undo } from './state';
import { lastStep } from './work';

export function Page({ state }: { state: State }) {
  const { start, setup, view, of, error } = state, { lesson } = start;
  return (
    <main class={state.late ? 'late' : ''} data-digest={view && (of === setup || error) ? view.digest : ''}>
      {start.menu.length > 0 && <Menu start={start} />}
      {lesson ? <LessonText key={start.source} state={state} lesson={lesson} /> : <Subject state={state} />}
      {start.rows.length > 0 && state.acted && <Comparison state={state} />}
      {view && <Run state={state} />}
      {!view && (error ? <Failure title="This setup cannot be run." error={error}><button class="link" onClick={() => change(start.setup)}>Start from the scenario file</button></Failure> : <p>Simulating…</p>)}
    </main>
  );
}

/** The run and its controls. The faults are next to the lanes, onto which they are dragged. */
function Run({ state }: { state: State }) {
  const { start, setup, view, of, panel, selected, seeds, animation } = state, { lesson } = start;
  const opening = useMemo(() => ({ from: openingTime(view, { from: 0, to: view.end }) }), [start]);
  const shown = setup.faults.map((fault) => ({ fault, spans: spansOf(view, of, setup, fault).map((span) => ({ ...span, isSelected: fault === selected })) }));
  const all = shown.flatMap(({ spans }) => spans);
  const results = <><Figures rows={view.answer.figures} /><Findings state={state} /></>;
  return (
    <>
      {Object.keys(start.protocols).length > 1 && <Protocols state={state} />}
      {start.missing_tabs.map((reason) => <p class="missing">{reason}</p>)}
      {lesson ? <Verdict state={state} /> : <><Unchecked state={state} /><Headline state={state} /></>}
      <Messages state={state} at="top" />
      <Player drawing={view} animation={animation?.data ?? null} isOutdated={animation?.of !== view || (of !== setup && !state.error)} load={(at) => void loadAnimation(at)}
        cue={state.cue ?? opening} editor={editor} reveal={state.watching ? showAnswer : undefined}>
        <div class="stage" onTouchStart={holdPageUnderFault}>
          <Lanes drawing={view} fenced={of.fenced ?? false} open={panel?.excerpt} onOpen={magnify} onBackground={() => set({ selected: null })}
            overlay={(g) => <>
              {shown.flatMap(({ fault, spans }, i) => spans.map((span, k) => <EditableFault key={`${i} ${k}`} g={g} all={all} span={span} fault={fault} view={view} selected={fault === selected} />))}
              {!shown.length && !lesson && <Suggestion g={g} view={view} />}
            </>} />
        </div>
        {panel && <ExcerptPanel key={panel.excerpt.join()} drawing={view} {...panel} hidesFields={!!lesson} close={() => set({ panel: null })} />}
        <Messages state={state} at="faults" />
        <div class="tools">
          {Object.keys(TOOLS).filter((kind) => TOOLS[kind].icon).map((kind) => <Tool key={kind} kind={kind} />)}
          {(!lesson || lesson.offers_fencing) && setup.fenced !== null && view.resources.length > 0 && <label class="fence"><input type="checkbox" checked={setup.fenced} onChange={(e) => change({ fenced: e.currentTarget.checked })} /><i />Fencing tokens</label>}
        </div>
        <Timeouts state={state} />
        <Messages state={state} at="timeouts" />
      </Player>
      {!state.error && (lesson ? <details class="more"><summary>All results of this run</summary>{results}</details> : results)}
      {seeds && <Seeds runs={seeds.runs} seed={setup.seed} />}
      <footer>
        <button disabled={lastStep(state) < 0} onClick={undo}>Undo</button>
        <button disabled={!!state.error} onClick={trySeeds}>Try 100 seeds</button>
        <button onClick={() => change({ seed: setup.seed + 1 })}>Another seed</button>
        <Copy name="Copy YAML" text={() => ask('copy', start.source, now().setup)} />
        {start.has_link ? <Copy name="Copy link" text={copyLink} /> : <button disabled>Too large for a link</button>}
        <span>{start.name}, seed {setup.seed}{of === setup && `, ${view.digest.slice(0, 8)}`}{lesson && ". A seed fixes the random choices of a run."}</span>
      </footer>
      <Messages state={state} at="footer" />
    </>
  );
}

/** A finger on a fault drags it, and must not scroll. Browsers ignore `touch-action` within an SVG. */
function holdPageUnderFault(e: TouchEvent) {
  if ((e.target as Element).closest('[role=slider]')) e.preventDefault();
}

/** Open an excerpt, and move the cursor to its start. On a phone it opens below the edge of the screen, so scroll there. */
function magnify(excerpt: Excerpt) {
  set({ cue: { from: excerpt[2] }, watching: false });
  void openExcerpt(excerpt).then(() => setTimeout(() => document.querySelector('.excerpt')?.scrollIntoView({ block: 'nearest' }), 100));
}

/** The title and the description of the file. The description tells of its faults, so it is hidden once they have changed. */
function Subject({ state: { start, setup } }: { state: State }) {
  const isOutdated = start.source !== start.free_play && !isSame({ ...start.setup, faults: setup.faults }, start.setup);
  return <>
    {(start.title || start.description) && <p class="subject">{start.title && <b>{start.title} </b>}<span class={isOutdated ? 'hidden' : ''}>{start.description}</span></p>}
    {start.remarks.map((remark) => <p class="subject"><b>Note </b>{remark}</p>)}
  </>;
}

/** The protocol selector. Below each name are its main timeout and the outcome of the current faults on that protocol, unless it would give a lesson's answer away. */
function Protocols({ state }: { state: State }) {
  const { start, setup, error } = state;
  const outcomes = error ? { ...state.outcomes, [setup.protocol]: { of: setup, outcome: error } } : state.outcomes;
  return (
    <fieldset class="protocols">
      <legend class="sr-only">Protocol</legend>
      {tabsOf(start, setup).map(([key, name]) => (
        <label key={key}>
          <input type="radio" name="protocol" checked={key === setup.protocol} onChange={() => change({ protocol: key })} />
          <span class={outcomes[key]?.of === setup ? '' : 'old'}>
            {name.replaceAll(' +', '\u00a0+')}<i>{describeTimeout(state, key)}</i>{!start.lesson && <OutcomeLabel of={outcomes[key]?.outcome} />}
          </span>
        </label>
      ))}
    </fieldset>
  );
}

/** The second line is there even if it is empty, so that the lanes do not shift when a finding appears. */
function OutcomeLabel({ of }: { of?: Outcome | string }) {
  if (!of) return <><small>…</small><small /></>;
  if (typeof of === 'string') return <><small>cannot run this:</small><small title={of}>{of.split(/\.(?: |$)/)[0]}</small></>;
  // Only the file's own protocol is held to its conditions, and must not look worse than the others for that.
  const findings = of.findings.filter(({ code }) => !/^(expectation|precondition)/.test(code)), titles = findings.map(({ title }) => title);
  return <>
    <small>downtime {of.texts[2]}</small>
    <small class={tone(findings)} title={titles.join(', ')}>{titles[0]}{titles.length > 1 && ' …'}</small>
  </>;
}

/** Says when the file's conditions are not checked. The line always has its room, so that the lanes do not shift under a drag. */
function Unchecked({ state: { start, view, error } }: { state: State }) {
  // Free play is there to be changed, and its conditions only say that nothing happens otherwise.
  if (!start.conditions.length || start.source === start.free_play) return null;
  const keys = start.conditions.map((key) => `“${key}:”`).join(' and ');
  return <p class={view.is_changed && !error ? 'unchecked' : 'unchecked hidden'}>You changed the scenario, so the verdict does not include its {keys}.</p>;
}

/** The conclusion of `leadersim run`, and a suggestion for what to try next. */
function Headline({ state: { of, view, error } }: { state: State }) {
  const { answer, outcome } = view, canFence = of.fenced === false && outcome.findings.some(({ code }) => code === 'stale-write');
  if (error) return (
    <div class="headline">
      <h1>This setup cannot be run.</h1>
      <p>The faded cluster and timeline show an earlier setup.</p>
    </div>
  );
  const isQuiet = !of.faults.length && !outcome.findings.length && !view.outages.length && view.leaderships.length > 0;
  return (
    <div class="headline" aria-live="polite" data-status={answer.status}>
      {isQuiet ? <NoFaults view={view} /> : <div class="conclusion">
        <h1><em class={tone(outcome.findings)}>{answer.label}</em> {answer.text}</h1>
        {canFence && <button class="link" onClick={() => change({ fenced: true })}>Reject stale writes with fencing tokens</button>}
      </div>}
    </div>
  );
}

/** The result of a lesson's run in one line, with the harm that the lesson is about. A student would take "FAILED" for a mark. */
function Verdict({ state: { start, view: { answer, outcome }, error } }: { state: State }) {
  if (error) return <p class="verdict">This setup cannot be run. The faded cluster and timeline show an earlier setup.</p>;
  const harm = answer.findings.find(({ code }) => code === start.lesson!.harm);
  const isUnsafe = outcome.findings.some(({ severity }) => severity === 'unsafe');
  return <p class="verdict" aria-live="polite">{isUnsafe && <b class="anomaly">Unsafe</b>} {harm?.text ?? answer.text}</p>;
}

/** The main results side by side, so that each keeps its place while a fault is dragged. */
function Figures({ rows }: { rows: Answer['figures'] }) {
  const figures: [label: string, lines: string[]][] = [];
  for (const [label, text] of rows) {
    if (label) figures.push([label, []]);
    figures.at(-1)![1].push(text);
  }
  return <dl class="figures">{figures.map(([label, lines]) => <div key={label}><dt>{label}</dt>{lines.map((line) => <dd>{line}</dd>)}</div>)}</dl>;
}

/** The other findings. They stand below the lanes, which would otherwise shift as they come and go. */
function Findings({ state: { start, view, of } }: { state: State }) {
  const note = start.notes[of.protocol], hasOldLeader = view.stale.length + view.refused.length + view.split_brain.length > 0;
  // The file of free play describes the store of the other protocols. That Raft has no use for it is no news to the user.
  const isRaftAsShipped = start.name === start.free_play && !view.resources.length && !of.timeouts[of.protocol];
  const findings = view.answer.findings.filter(({ code }) => !(isRaftAsShipped && code === 'notice'));
  return (
    <ul class="findings">
      {findings.map((finding) => <li data-code={finding.code}><b class={tone([finding])}>{finding.severity}</b> <span>{finding.text}</span></li>)}
      {note && hasOldLeader && <li><b>note</b> <span>{note}</span></li>}
    </ul>
  );
}

const NoFaults = ({ view }: { view: RunView }) => (
  <div class="conclusion">
    <h1><b style={{ '--hue': hue(view.leaderships.length - 1) }}>{view.nodes[view.leaderships.at(-1)![0]]}</b> leads. Break it.</h1>
    <p>Press Play and click a node, or drag a fault onto a lane. Each change is simulated at once.</p>
  </div>
);

function Copy({ name, text }: { name: string; text: () => Promise<string> }) {
  const copy = async (button: HTMLElement) => {
    button.textContent = 'Copying…';
    try {
      await navigator.clipboard.writeText(await text());
      button.textContent = 'Copied';
    } catch (error) {
      notify('footer', (error as Error).message);
    }
    setTimeout(() => (button.textContent = name), 1200);
  };
  // A fault that has just been added may yet move.
  return <button disabled={now().setup.faults.some(({ candidates }) => candidates)} onClick={(e) => void copy(e.currentTarget)}>{name}</button>;
}

/** Return a link to the scenario on the screen. With the digest of its run, the page that opens it can tell if it gets another.
 * The digest comes first, so that a link which has lost its end still has it. */
async function copyLink(): Promise<string> {
  const { start, setup, view, of } = now(), digest = of === setup ? `digest=${view.digest.slice(0, 8)}&` : '';
  if (start.needs_trust) notify('footer', 'The link does not include your own code. Whoever opens it needs the same Python module, and must pass --trust.');
  return `${location.origin}${location.pathname}#${digest}${toAddress(start.source, setup)}`;
}
