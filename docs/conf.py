"""Sphinx configuration for `make docs`. The source directory is the root of the repository."""

project = 'swarm_consensus'
extensions = ['myst_parser']
root_doc = 'docs/index'
include_patterns = [
    '*.md',
    'CHANGELOG.rst',
    'bench/README.md',
    'bench/results/*.md',
    'docs/*',
    'models/*.md',
    'swarm_consensus/**/README.md',
    'test/README.md',
]
exclude_patterns = ['.*', 'build', 'install', 'log']

# The same anchors as on GitHub, so that links work in both places.
myst_heading_anchors = 4
highlight_language = 'text'

html_theme = 'furo'
html_title = 'Swarm consensus'
html_show_copyright = False
