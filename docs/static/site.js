// What a narrow screen would otherwise cut off. site.css has the styles.
addEventListener('DOMContentLoaded', () => {
  // The sentences in the output of a command wrap. Its timelines and tables, which are aligned with spaces, scroll.
  for (const line of document.querySelectorAll('.highlight-console .go')) {
    const isAligned = /^ | {2}/.test(line.textContent.replace(/^(PASSED|FAILED|why:) +/i, ''));
    line.classList.toggle('sentence', !isAligned);
  }
  // A table that does not fit becomes a list of its rows, in which each cell is labelled with its column.
  for (const table of document.querySelectorAll('.table-wrapper > table')) {
    if (table.offsetWidth <= table.parentElement.clientWidth || !matchMedia('(max-width: 46em)').matches) continue;
    for (const cell of table.querySelectorAll('td')) {
      cell.dataset.label = table.rows[0].cells[cell.cellIndex].textContent.trim().replace(/[^?]$/, '$&:');
      if (!cell.textContent.trim()) cell.style.display = 'none';
    }
    table.classList.add('stacked', 'labelled');
  }
});

// Several runs in one place, with a row of buttons that select one.
// docs/_extensions/lanes.py puts a button into each figure.
addEventListener('DOMContentLoaded', () => {
  for (const runs of document.querySelectorAll('.runs')) {
    const figures = [...runs.querySelectorAll('figure')], buttons = figures.map((figure) => figure.querySelector('button'));
    const select = (chosen) => figures.forEach((figure, i) => {
      figure.hidden = i !== chosen;
      buttons[i].setAttribute('aria-pressed', i === chosen);
    });
    buttons.forEach((button, i) => button.addEventListener('click', () => select(i)));
    runs.prepend(...buttons);
    select(0);
  }
});
