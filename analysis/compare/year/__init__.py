"""An average year of each design: what each incident costs, times how often it `occurs`.

A *design* is a protocol with one value for each varied setting. Incidents are assumed never to overlap.

- `rows` chooses the rows of a sweep that count, and `totals` adds them up.
- `gaps` says why a year can be unknown, or its downtime only a range.
- `target` judges it against `--require`, and chooses the rows that need more seeds.
- `choice` names the design to choose.
- `table` puts it into words.

`analysis.measures.lasting_harm` has what each run contributes.
"""
