// <leader-lanes> shows a run without an engine: in a report, a notebook or the documentation.
// Its child script holds the drawing as JSON, with the messages of some or all excerpts.
import { render } from 'preact';
import { useState } from 'preact/hooks';
import { type Drawing, type Message, formatInstant } from './drawing';
import { FixedFaults } from './Faults';
import { Lanes } from './Lanes';
import { ExcerptPanel } from './ExcerptPanel';

interface Data extends Drawing {
  messages: [excerpt: number, messages: Message[]][];
  /** The index of the excerpt that is open at first. */
  initial: number | null;
}

function Embedded({ data, host }: { data: Data; host: HTMLElement }) {
  const [index, setIndex] = useState(data.initial ?? -1);
  const open = data.excerpts[index], messages = new Map(data.messages).get(index);
  const available = data.messages.map(([i]) => data.excerpts[i]).sort((a, b) => a[1] - b[1]);
  return <>
    <Lanes drawing={{ ...data, excerpts: available }} fenced={data.refused.length > 0} open={open}
      onOpen={(excerpt) => setIndex(data.excerpts.indexOf(excerpt))} overlay={(g) => <FixedFaults g={g} drawing={data} />} />
    {messages && <ExcerptPanel key={index} drawing={data} excerpt={open} messages={messages} above={host.clientWidth} close={() => setIndex(-1)} />}
    {/* The list also offers the excerpts whose buttons are hidden because they would overlap. */}
    {available.length > 0 && (
      <label class="excerpts">Show messages: <select value={index} onChange={(e) => setIndex(+e.currentTarget.value)}>
        <option value={-1}>choose an election or event</option>
        {available.map((excerpt) => <option value={data.excerpts.indexOf(excerpt)}>{formatInstant(excerpt[1], data.time_of_day, 3)}: {excerpt[4]}</option>)}
      </select></label>
    )}
  </>;
}

customElements.define('leader-lanes', class extends HTMLElement {
  connectedCallback() {
    const data = this.querySelector('script');
    if (data) render(<Embedded data={JSON.parse(data.textContent!)} host={this} />, this.appendChild(document.createElement('div')));
  }
});
