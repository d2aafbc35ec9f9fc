# An election is often spread over several files, so the hook reads whole directories, not the changed files.
- id: leadersim-check
  name: leadersim check
  description: Find mistakes in the configuration of leader elections.
  entry: leadersim check --findings-only
  args: [.]
  language: python
  pass_filenames: false
  always_run: true
