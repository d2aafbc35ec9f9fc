import { render } from 'preact';
import { Failure } from './Messages';
import { Page } from './Page';
import { begin, now } from './state';

const root = document.getElementById('page')!;
const REMEDIES = { file: 'Fix the file and reload this page.', link: <a href="#">Go to the start page</a>, server: '' };
begin(() => {
  const state = now();
  if (state.setup) render(<Page state={state} />, root);
  else if (state.error) render(<main><Failure title="This scenario cannot be opened." error={state.error}>{REMEDIES[state.culprit]}</Failure></main>, root);
});
