"""Makes a header of the dashboard: one page with its style and its scripts in it, and a Content-Security-Policy under which
these run, by their hashes, and nothing else does.

    dashboard.py dashboard.h dashboard.html FILE...

The files are styles (.css) and scripts (.js), in their order.
"""

import base64
import hashlib
import re
import sys


def sources(page, element):
    """The hashes of all that stands in elements of a name, as a policy has them."""
    found = re.findall(rf"<{element}>(.*?)</{element}>".encode(), page, re.DOTALL)
    return " ".join(f"'sha256-{base64.b64encode(hashlib.sha256(text).digest()).decode()}'" for text in found)


def joined(ending):
    """All files of a kind, one after the other."""
    texts = []
    for path in sys.argv[3:]:
        if path.endswith(ending):
            with open(path, "rb") as file:
                texts.append(file.read())
    return b"\n" + b"\n".join(texts)


def main():
    with open(sys.argv[2], "rb") as file:
        page = file.read()
    page = page.replace(b"<style></style>", b"<style>" + joined(".css") + b"</style>")
    page = page.replace(b"<script></script>", b"<script>" + joined(".js") + b"</script>")
    policy = "; ".join([
        "default-src 'none'", "script-src " + sources(page, "script"), "style-src " + sources(page, "style"),
        "connect-src 'self'", "img-src data:", "base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'",
        "require-trusted-types-for 'script'", "trusted-types 'none'"])
    with open(sys.argv[1], "w", encoding="ascii") as file:
        file.write(f'#define DASHBOARD_POLICY "{policy}"\n')
        file.write("static const unsigned char dashboard_page[] = {\n")
        file.writelines(",".join(map(str, page[i:i + 32])) + ",\n" for i in range(0, len(page), 32))
        file.write("};\n")


if __name__ == "__main__":
    main()
