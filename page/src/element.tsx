// <leader-lanes> shows a run without an engine: in a report, a notebook or the documentation.
// Its child script holds the drawing as JSON, with the messages of some or all excerpts.
import { render } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { Player, openingTime } from './cluster/Player';
import { type Animation, type Drawing, type Message, counted, formatInstant } from './drawing';
import { FixedFaults } from './Faults';
import { Lanes } from './Lanes';
import { ExcerptPanel } from './ExcerptPanel';

interface Data extends Drawing {
  messages: [excerpt: number, messages: Message[]][];
  /** The index of the excerpt that is open at first. */
  initial: number | null;
  animation: Animation;
  shows_cluster: boolean;
}

function Embedded({ data }: { data: Data }) {
  const [index, setIndex] = useState(data.initial ?? -1), [showsCluster, showCluster] = useState(data.shows_cluster);
  const open = data.excerpts[index], messages = new Map(data.messages).get(index);
  const drawing = useMemo(() => ({ ...data, excerpts: data.messages.map(([i]) => data.excerpts[i]).sort((a, b) => a[1] - b[1]) }), []);
  const available = drawing.excerpts, missing = data.excerpts.length - available.length;
  const cue = useMemo(() => ({ from: open?.[2] ?? openingTime(data, data.animation) }), [open]);
  const lanes = <>
    <Lanes drawing={drawing} fenced={data.tokens.length > 0 || data.refused.length > 0} open={open}
      onOpen={(excerpt) => setIndex(data.excerpts.indexOf(excerpt))} overlay={(g) => <FixedFaults g={g} drawing={data} />} />
    {messages && <ExcerptPanel key={index} drawing={data} excerpt={open} messages={messages} close={() => setIndex(-1)} />}
  </>;
  return <>
    <button class="cluster-toggle" aria-expanded={showsCluster} onClick={() => showCluster(!showsCluster)}>{showsCluster ? 'Hide the cluster' : 'Watch the cluster'}</button>
    {showsCluster ? <Player drawing={data} animation={data.animation} cue={cue}>{lanes}</Player> : lanes}
    {/* The list also offers the excerpts whose buttons are hidden because they would overlap. */}
    {available.length > 0 && (
      <label class="excerpts">Show messages: <select value={index} onChange={(e) => setIndex(+e.currentTarget.value)}>
        <option value={-1}>choose an election or event</option>
        {available.map((excerpt) => <option value={data.excerpts.indexOf(excerpt)}>{formatInstant(excerpt[1], data.time_of_day, 3)}: {excerpt[4]}</option>)}
      </select>{missing > 0 && ` The messages of ${counted(missing, 'other event')} are not in this page.`}</label>
    )}
  </>;
}

customElements.define('leader-lanes', class extends HTMLElement {
  connectedCallback() {
    const data = this.querySelector('script');
    if (data) render(<Embedded data={JSON.parse(data.textContent!)} />, this.appendChild(document.createElement('div')));
  }
});
