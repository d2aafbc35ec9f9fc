# `make` alone lists what there is.
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
SHELL := /bin/sh

# Without cached bytecode, every process would compile pandas and matplotlib again.
unexport PYTHONDONTWRITEBYTECODE

PYTHON ?= python3
# Test processes side by side: auto is one per core.
WORKERS ?= auto

BIN := .venv/bin
# Most of the installed modules are never imported, so compiling them would waste time.
# The variables, unlike the option, also pin the build backend: the first in an old pip, the second from pip 25.3.
PIP := PIP_CONSTRAINT=constraints.txt PIP_BUILD_CONSTRAINT=constraints.txt \
  $(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile
PYTEST := $(BIN)/python -m pytest

.PHONY: help setup demo test slow lint verify fix browser notebook bench soak mutate corpus alarms calibrate conformance bugs gallery servers sockets constraints matrix wheel page pictures docs site clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "make %-11s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: .venv/.installed-user ## create .venv with the command leadersim in .venv/bin

demo: .venv/.installed-user ## run a leader crash, print what happened, leave the files in out/
	$(BIN)/leadersim run scenarios/basics/leader-crash.yaml --trace summary --out out
	@echo "Now break it yourself, in the browser: $(BIN)/leadersim play"

test: .venv/.installed-dev ## run the tests that take less than a second each (three minutes)
	$(PYTEST) --numprocesses $(WORKERS) --dist worksteal -m "not slow and not soak and not browser"

slow: .venv/.installed-dev ## run the tests that take longer, except those of pages and the soak (ten minutes)
	@[ "$$(uname)" != Linux ] || command -v strace >/dev/null || { apt-get update -qq && apt-get install --yes -qq strace; } \
	  || { echo "The tests in a hostile checkout need strace: apt install strace" >&2; exit 1; }
	$(PYTEST) --numprocesses $(WORKERS) --dist worksteal -m "slow and not soak and not browser"

lint: .venv/.installed-dev ## check format, lint, types and imports; changes nothing
	$(BIN)/ruff format --check .
	$(BIN)/ruff check .
	$(BIN)/python -m nbstripout --verify notebooks/*.ipynb
	$(BIN)/mypy
	$(BIN)/lint-imports --no-logo --cache-dir .cache/import-linter

verify: lint test ## lint and test

fix: .venv/.installed-dev ## format, repair what can be repaired, and renew the schema and the stubs of scenarios
	$(BIN)/ruff check --fix .
	$(BIN)/ruff format .
	schema=$$($(BIN)/leadersim show schema) && printf '%s\n' "$$schema" > scenarios/scenario.schema.json
	$(BIN)/python -m tools.stubs

browser: .venv/.installed-dev ## run the tests of pages; installs what they need: playwright, and Debian's chromium
	$(PIP) --editable '.[browser]'
	@command -v chromium || command -v google-chrome || { apt-get update -qq && apt-get install --yes -qq --no-install-recommends chromium; } \
	  || { echo "The tests of pages need chromium: apt install chromium" >&2; exit 1; }
	$(PYTEST) --numprocesses $(WORKERS) --dist worksteal -m browser tests/e2e

notebook: .venv/.installed-dev ## open the notebooks in JupyterLab
	$(PIP) --editable '.[notebook]'
	$(BIN)/jupyter lab --notebook-dir notebooks

bench: .venv/.installed-dev ## measure the speed, as ratios within one process
	$(BIN)/python -m tools.benchmarks

# Independent parts of the soak. Each takes less than ten minutes on two cores.
SOAK_results := tests/property
SOAK_models := tests/validation tests/repository tests/sim
SOAK_commands := tests/leadersim
SOAK_rest := tests $(addprefix --ignore=,$(SOAK_results) $(SOAK_models) $(SOAK_commands))

soak: .venv/.installed-dev ## run the long random tests (half an hour), or only PART=results, models, commands or rest
	$(if $(PART),$(if $(SOAK_$(PART)),,$(error PART must be results, models, commands or rest)))
	$(PYTEST) --numprocesses $(WORKERS) --dist worksteal --hypothesis-profile=explore -m soak $(SOAK_$(PART))

# mutmut calls a mutant of a method `module.xǁClassǁmethod`. The patterns leave out the constructors.
mutate: .venv/.installed-dev ## plant bugs in a protocol, such as PROTOCOL=bully, and list those that its fast tests miss
	$(if $(PROTOCOL),,$(error Name a module or package of protocols/, as in: make mutate PROTOCOL=bully))
	$(PIP) --editable '.[mutate]'
	PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 \
	PYTEST_ADDOPTS="-o testpaths='$(addsuffix $(PROTOCOL)*,tests/protocols/classic/test_ tests/protocols/ tests/protocols/lease/test_)'" \
	  $(BIN)/python -m mutmut run '*.$(PROTOCOL).*ǁ*ǁ[a-z]*' '*.$(PROTOCOL).*ǁ*ǁ_[a-z]*'

corpus: .venv/.installed-dev ## fuzz the mutants, and renew tests/mutants/corpus.md (an hour)
	$(BIN)/python -m validation.corpus --write tests/mutants/corpus.md

alarms: .venv/.installed-dev ## fuzz the correct protocols further, and add the minutes to tests/mutants/alarms.md (an hour)
	$(BIN)/python -m validation.corpus.alarms

calibrate: .venv/.installed-dev ## compare with published and measured fail-overs, or with those of DATA=FILE (half an hour)
	$(BIN)/python -m validation.calibration --out out/calibration $(if $(DATA),--data "$(DATA)")
	$(if $(DATA),,$(BIN)/python -m validation.calibration.yearly)

conformance: .venv/.installed-dev ## run client-go and two Raft libraries in the simulator, and compare the models; needs Go (an hour)
	$(PIP) --editable '.[conformance]'
	$(BIN)/python -m validation.conformance
	$(BIN)/python -m validation.conformance.page

bugs: .venv/.installed-dev ## reproduce the bugs of Python and Go libraries in docs/reference/upstream-bugs.md; needs Go (half an hour at first)
	@$(BIN)/python -m validation.bugs.found
	@$(PIP) --editable '.[conformance]'
	@$(BIN)/python -m validation.bugs
	@$(BIN)/python -m validation.bugs.page

gallery: .venv/.installed-dev ## run libraries that elect leaders under faults, and write docs/reference/gallery.md (a quarter of an hour)
	$(BIN)/python -m validation.gallery

servers: .venv/.installed-dev ## record the answers of real PostgreSQL, etcd, Kubernetes and Redis servers for the tests
	$(BIN)/python -m validation.servers

sockets: .venv/.installed-dev ## record what Linux's sockets do under faults for the tests; needs root and iproute2 (four minutes)
	$(BIN)/python -m validation.sockets

constraints: .venv/.installed-dev ## renew constraints.txt after a change of the dependencies; UPGRADE=1 raises all versions
	$(BIN)/uv pip compile pyproject.toml --all-extras --universal --python-version 3.11 --no-annotate --quiet \
	  $(if $(UPGRADE),--upgrade) --custom-compile-command 'make constraints' --output-file constraints.txt

matrix: .venv/.installed-dev ## compare digests across Pythons, with oldest and newest dependencies
	$(BIN)/python -m tools.matrix

wheel: .venv/.installed-dev ## build dist/*.whl; test it and `make setup` beside a user's own sim.py
	$(BIN)/python -m tools.wheel

page: ## build the pages of `leadersim play` and of reports from page/src; needs Node
	@command -v npm >/dev/null || { echo "make page needs Node 20 or newer: apt install nodejs npm" >&2; exit 1; }
	cd page && npm ci --no-audit --no-fund && npm run build

pictures: .venv/.installed-dev ## draw the pictures of the README from new runs (a minute)
	$(BIN)/python -m tools.pictures

docs: .venv/.installed-dev ## build the documentation in out/site, and run its notebooks
	$(BIN)/python -m sphinx --fail-on-warning --keep-going --quiet --doctree-dir .cache/doctrees $(WITH) docs out/site
	@echo "Open out/site/index.html"

site: .venv/.installed-dev ## build that with `leadersim play` in it, which runs in any browser; needs npm
	$(MAKE) docs WITH='--tag playground'
	$(BIN)/python page/playground.py out/site/play
	@echo "To play, serve it: python3 -m http.server --directory out/site"

clean: ## remove all that make made
	rm -rf page/node_modules .venv .matrix .cache .pytest_cache .hypothesis out dist
	find . -name __pycache__ -type d -prune -exec rm -rf {} +

# Users get a copy in the layout of the wheel, renewed when a source changes: an editable installation would
# clash with their own modules called sim, analysis or protocols. Developers keep their editable one.
PACKAGES := $(wildcard leadersim sim protocols analysis scenarios hatch_build.py)
SOURCES := $(if $(PACKAGES),$(shell find $(PACKAGES) -name __pycache__ -prune -o -print))

.venv/.installed-user: .venv/.created pyproject.toml constraints.txt $(SOURCES)
	@if [ -e .venv/.installed-dev ]; then $(MAKE) --silent .venv/.installed-dev; else \
	  echo "Installing leadersim into .venv; the first time takes a minute."; $(PIP) .; fi
	@touch $@

.venv/.installed-dev: .venv/.created pyproject.toml constraints.txt
	@echo "Installing leadersim and its development tools into .venv; the first time takes minutes."
	@$(PIP) --editable '.[dev]'
	@touch $@

.venv/.created:
	@command -v $(PYTHON) >/dev/null \
	  || { echo "leadersim needs Python 3.11 or newer, and there is no $(PYTHON): apt install python3 python3-venv" >&2; exit 1; }
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' \
	  || { echo "leadersim needs Python 3.11 or newer, and $(PYTHON) is older: try make PYTHON=python3.13" >&2; exit 1; }
	@$(PYTHON) -c 'import ensurepip, venv' 2>/dev/null \
	  || { echo "leadersim needs Python's venv: apt install python3-venv" >&2; exit 1; }
	@rm -rf .venv
	@$(PYTHON) -m venv .venv
	@touch $@
