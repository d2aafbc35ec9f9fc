"""The site: `make docs` builds it from these pages and the notebooks."""

import os
import sys
from pathlib import Path

HERE = Path(__file__).parent
sys.path[:0] = [str(HERE / "_extensions"), str(HERE.parent)]

project = "leadersim"
author = "the leadersim authors"
copyright = author
html_title = "leadersim"
html_theme = "furo"
html_static_path = ["static"]
html_css_files = ["site.css"]
html_js_files = ["site.js"]
html_use_index = html_domain_indices = False  # the theme does not link to them
html_copy_source = html_show_sphinx = html_show_copyright = False

extensions = ["myst_nb", "sphinx_copybutton", "repository", "lanes"]
suppress_warnings = ["myst.xref_missing"] if os.environ.get("LEADERSIM_DRAFT") else []
myst_enable_extensions = ["alert"]  # only what GitHub shows too
myst_heading_anchors = 3

nb_execution_mode = "off"  # notebooks are committed with their outputs

smartquotes = False  # they would change the strings and the --options that docstrings quote
copybutton_prompt_text = r"\$ |>>> |\.\.\. "
copybutton_prompt_is_regexp = True
copybutton_only_copy_prompt_lines = True
copybutton_line_continuation_character = "\\"
