"""Renews the generated pages and the diagrams. `make fix` runs this."""

from tools.documents import diagrams, doubts, reference

if __name__ == "__main__":
    for name in reference.PAGES:
        (reference.FOLDER / f"{name}.md").write_text(reference.render_page(name), "utf-8", newline="\n")
    doubts.PAGE.write_text(doubts.render_page(), "utf-8", newline="\n")
    shown = diagrams.find_diagrams()
    for image in set(diagrams.FOLDER.glob("*.svg")) - set(shown):
        image.unlink()
    for image, (page, arguments) in shown.items():
        image.write_text(diagrams.draw_diagram(page, arguments), "utf-8", newline="\n")
