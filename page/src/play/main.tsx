import { render } from 'preact';
import { Failure } from './Messages';
import { Page } from './Page';
import { begin, now } from './state';

const root = document.getElementById('page')!;
begin(() => {
  const state = now();
  if (state.setup) render(<Page state={state} />, root);
  else if (state.error) render(<main><Failure title="This scenario cannot be opened." error={state.error}><a href="#">Go to the start page</a></Failure></main>, root);
});
