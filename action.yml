name: leadersim check
description: Find mistakes in the configuration of leader elections, and check requirements on their failover.
inputs:
  paths:
    description: Files and directories, one on each line.
    default: .
  require:
    description: Requirements beside those in .leadersim.yaml, one on each line.
    default: ""
runs:
  using: composite
  steps:
    - id: python
      uses: actions/setup-python@v5
      with:
        python-version: "3.13"
        update-environment: false
    - name: Install leadersim
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
      # Python, pip and the programs that pip starts all read files in the working directory.
      run: |
        cd "$RUNNER_TEMP"
        "$PYTHON" -I -m venv "$RUNNER_TEMP/leadersim"
        "$RUNNER_TEMP/leadersim/bin/pip" install --quiet "${GITHUB_ACTION_PATH}[patroni]"
    - name: Check the elections
      shell: bash
      env: # as variables, the inputs cannot inject commands
        PATHS: ${{ inputs.paths }}
        REQUIRE: ${{ inputs.require }}
      run: |
        arguments=(--format github)
        while read -r line; do [ -z "$line" ] || arguments+=(--require "$line"); done <<< "$REQUIRE"
        arguments+=(--)
        while read -r line; do [ -z "$line" ] || arguments+=("$line"); done <<< "$PATHS"
        "$RUNNER_TEMP/leadersim/bin/leadersim" check "${arguments[@]}"
