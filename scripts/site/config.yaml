# The settings of Zensical. build.py adds the name and the navigation.
copyright: Apache License 2.0. LICENSES.txt has the licenses of this site's scripts and icons.
plugins:
  - offline
  # The default also splits at underscores, so queue_full would find every page about queues.
  - search: {separator: '[\s\-,:!=\[\]{}()"`/]+|\.(?!\d)'}
validation: false # it reads only Markdown links, so links.py checks the finished site
markdown_extensions:
  - attr_list
  - toc: {permalink: true, toc_depth: 3}
extra_css: [assets/style.css]
extra:
  homepage: index.html # otherwise the logo links to a folder
  polyfills: [assets/iframe-worker.js] # otherwise it comes from a CDN
theme:
  font: false # otherwise they come from Google
  logo: assets/icon.svg
  favicon: assets/icon.svg
  features:
    - content.code.copy
    - content.tabs.link
    - navigation.footer
    - navigation.tabs
    - search.highlight
    - toc.follow
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: lucide/sun, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: lucide/moon, name: Switch to light mode}
