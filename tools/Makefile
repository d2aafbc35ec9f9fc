# `make -C tools` lists the targets.
include ../tools/common.mk

.PHONY: constraints matrix notebooks wheel pictures

# This installs only uv, because the changed dependencies may conflict with the old pins.
constraints: ## renew constraints.txt after a change of the dependencies; UPGRADE=1 raises all versions
	@$(MAKE) --silent --no-print-directory -C .. .venv/.created
	cd .. && $(PIP) uv
	cd .. && $(BIN)/uv pip compile pyproject.toml --all-extras --universal --python-version 3.11 --no-annotate --quiet \
	  $(if $(UPGRADE),--upgrade) --custom-compile-command 'make -C tools constraints' --output-file constraints.txt

matrix: installed ## test each supported Python, or only PYTHONS=3.11, with the oldest and the newest libraries
	cd .. && $(PIP) uv
	cd .. && $(BIN)/python -m tools.matrix $(PYTHONS)

notebooks: installed ## renew the outputs of the notebooks (two minutes)
	cd .. && $(BIN)/python -m tools.notebooks

wheel: installed ## build dist/*.whl; test it and `make setup` beside a user's own sim.py
	cd .. && $(BIN)/python -m tools.wheel

pictures: installed ## draw the README's diagram and the animation of fencing from new runs
	cd .. && $(BIN)/python -m tools.pictures
