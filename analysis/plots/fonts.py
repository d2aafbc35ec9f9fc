"""Fonts for the user's own words, which may be in a script that the font of a plot lacks."""

import logging
import warnings

from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties, findfont, fontManager, get_font
from matplotlib.text import Text

MISSING_GLYPH = r"Glyph \d+ .*missing from"
"""The warning of matplotlib, which it repeats for each character."""
NO_FONT = "no installed font has these characters"
"""The start of the one warning that takes its place."""
_BOXES = "Last Resort High-Efficiency"
"""The font in which matplotlib draws a missing character. It does not warn if a text names this font."""
# That font has no bold face, which matplotlib would log for each size.
logging.getLogger("matplotlib.font_manager").addFilter(lambda record: _BOXES not in record.getMessage())


def complete_fonts(figure: Figure) -> None:
    """Add the installed fonts that the texts need besides their own, and warn once if there are none.

    Every text gets them, because the labels of bars exchange their words when the plot is drawn.
    """
    texts = [text for text in figure.findobj(Text) if _BOXES not in text.get_fontfamily()]
    missing: set[str] = set()
    for text in texts:
        missing |= _find_missing(text)
    if not missing:
        return

    added = []
    regular = {font.name for font in fontManager.ttflist if (font.style, font.weight) == ("normal", 400)}
    for family in sorted(regular - {_BOXES}):
        if found := _find_in(family, missing):
            missing -= found
            added.append(family)
    if missing:
        added.append(_BOXES)
        characters = " ".join(sorted(missing))
        advice = "Install one, such as Noto Sans, or save the plot as SVG, which uses the viewer's fonts."
        warnings.warn(f"{NO_FONT}, so they appear as boxes: {characters}. {advice}", stacklevel=3)
    for text in texts:
        text.set_fontfamily([*text.get_fontfamily(), *added])


def _find_missing(text: Text) -> set[str]:
    missing = {each for each in text.get_text() if each.isprintable() and not each.isascii()}
    for family in text.get_fontfamily():
        missing -= _find_in(family, missing)
    return missing


def _find_in(family: str, characters: set[str]) -> set[str]:
    """Return those of the characters that a font has. It is only opened if there are any."""
    if not characters:
        return set()
    codes = get_font(findfont(FontProperties(family=[family]))).get_charmap()
    return {each for each in characters if ord(each) in codes}
