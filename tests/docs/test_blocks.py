"""A test runs every block of commands that users see. pages.py describes the comments that say where."""

import glob
import re
import unittest

from pages import MACHINES, NOT_RUN, PAGES, ROOT, guide, sections, text

USERS_PAGES = [page for page in PAGES if page != "CONTRIBUTING.md" and not page.startswith("docs/internals/")]
RECIPES = [text(path) for path in glob.glob("tests/docs/recipes_*.py", root_dir=ROOT)]


def fault(page, heading, place, block):
    """Why no test runs a block, or None."""
    if place is None:
        return None if block.startswith("$ ") else "no comment says where it runs"
    if place in MACHINES:
        followed = any(f'"{page}"' in source and f'follow("{heading}"' in source for source in RECIPES)
        return None if followed else "no script in tests/docs follows this section"
    if place in ("member", NOT_RUN):
        return None
    return None if page in text(place) else f"{place} does not read the page"


class Blocks(unittest.TestCase):
    def test_every_block_of_commands_is_run_or_says_why_not(self):
        faults = [f"{page}, {heading}: {why}: {block.splitlines()[0]}" for page in USERS_PAGES
                  for heading, place, block in sections(page) if (why := fault(page, heading, place, block))]
        self.assertFalse(faults, "\n" + "\n".join(faults))

    def test_each_page_of_the_guide_leads_to_the_next_as_the_readme_lists_them(self):
        listed = ["docs/" + page for page in re.findall(r"guide/[\w-]+\.md", text("docs/README.md"))]
        self.assertEqual(list(guide()), listed)
        self.assertCountEqual(listed, [page for page in PAGES if page.startswith("docs/guide/")])


if __name__ == "__main__":
    unittest.main(verbosity=2)
