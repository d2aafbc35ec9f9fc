"""Write the files that a test needs."""

from pathlib import Path
from textwrap import dedent


def write(files: dict[str, str]) -> None:
    """Write each text to its path in the working directory, without its indentation."""
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(dedent(text), "utf-8")


def write_scenario(folder: Path, text: str) -> Path:
    """Write a scenario, and return its file."""
    (folder / "it.yaml").write_text(text)
    return folder / "it.yaml"
