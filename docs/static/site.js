// Let the sentences in the output of a command wrap. Timelines and tables, which are aligned with spaces, scroll.
addEventListener('DOMContentLoaded', () => {
  for (const line of document.querySelectorAll('.highlight-console .go')) {
    const isAligned = /^ | {2}/.test(line.textContent.replace(/^(PASSED|FAILED|why:) +/, ''));
    line.classList.toggle('sentence', !isAligned);
  }
});
