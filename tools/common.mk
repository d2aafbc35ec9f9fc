# What all Makefiles share. Their commands run in the root of the checkout, to which paths are relative.
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
SHELL := /bin/sh

# Without cached bytecode, every process would compile pandas and matplotlib again.
unexport PYTHONDONTWRITEBYTECODE

# Test processes side by side: auto is one per core.
WORKERS ?= auto

BIN := .venv/bin
# Most of the installed modules are never imported, so compiling them would waste time.
# The second variable pins the build backend.
PIP := PIP_CONSTRAINT=constraints.txt PIP_BUILD_CONSTRAINT=constraints.txt \
  $(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile
PYTEST := $(BIN)/python -m pytest

.PHONY: help installed

help:
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "%-12s %s\n", $$1, $$2 }' Makefile

# For the Makefiles below the root.
installed:
	@$(MAKE) --silent --no-print-directory -C .. .venv/.installed-dev
