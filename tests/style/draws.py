"""Finds expressions in which the compiler chooses the order of two random draws.

C leaves open the order of a call's arguments, of most operators' operands, and of an initializer's values, and GCC and
Clang choose differently. Two draws in such places would give a seed another run with each compiler.

A function draws if it calls dice_next, directly or not. A call through a field draws if some file sets a field of that
name to a function that draws.
"""

import collections
import re

SIMULATOR = ("tests/sim/", "tests/disk/", "tests/mutants/", "tests/cluster/crashes.")
TOKEN = re.compile(r"(?:->|\.)?\w+|&&|\|\||<<=|>>=|[-+*/%&|^=!<>]=|\S")
CALL = re.compile(r"((?:->|\.)?\w+)\(")
CALLEE = re.compile(r"[\w)\]]$")
FIELD = re.compile(r"(?:->|\.)(\w+) = (\w+)[,;}]")
HEADS = {"if", "for", "while", "switch"}
ASSIGNMENTS = {"=", "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>="}
# Where to split a sequence, loosest first, and whether the parts run in their written order.
LEVELS = (({";", ","}, True), (ASSIGNMENTS, False), ({"&&", "||", "?", ":"}, True))

# What stands between a pair of brackets. `before` is the token in front of them.
Group = collections.namedtuple("Group", "bracket before position items")


def _name(source, own, token):
    """A name for the called function that is unique in the tree."""
    if token.startswith(("->", ".")):
        return "." + token.lstrip("->.")
    return (source.path, token) if token in own else token


def _body(source, function):
    """Where the function's body begins and ends."""
    head = source.ends[function.first - 2] if function.first > 1 else 0
    end = source.ends[function.last - 1] if function.last <= len(source.ends) else len(source.flat)
    return source.flat.index("{", head), end


def _statics(source):
    return {item.name() for item in source.functions if source.path.endswith(".c") and "static " in item.text}


def _drawing(sources):
    """The names of all functions that draw."""
    callers = collections.defaultdict(set)
    for source in sources:
        own = _statics(source)
        for function in source.functions:
            caller = _name(source, own, function.name() or "")
            for token in set(CALL.findall(source.flat, *_body(source, function))):
                callers[_name(source, own, token)].add(caller)
        for field, function in FIELD.findall(source.flat):
            callers[_name(source, own, function)].add("." + field)
    found, new = set(), {"dice_next"}
    while new:
        found |= new
        new = {caller for name in new for caller in callers[name]} - found
    return found


def _parse(text, begin, end):
    """Returns the tokens, with a Group for each pair of brackets, and a ';' after each block and each condition."""
    stack, before = [Group("", "", begin, [])], ""
    for match in TOKEN.finditer(text, begin, end):
        token = match.group()
        if token in "([{":
            stack.append(Group(token, before, match.start(), []))
        elif token in ")]}" and len(stack) > 1:
            group = stack.pop()
            stack[-1].items.append(group)
            if group.before in HEADS or (group.bracket == "{" and ";" in group.items):
                stack[-1].items.append(";")
        else:
            stack[-1].items.append(token)
        before = token
    return stack[0].items


def _split(items, separators):
    parts = [[]]
    for item in items:
        if isinstance(item, str) and item in separators:
            parts.append([])
        else:
            parts[-1].append(item)
    return parts


class _Search:
    """Each method returns the position of a draw in its part of the code, or None, and adds breaches to `found`."""

    def __init__(self, draws):
        self.draws, self.found = draws, set()

    def join(self, positions, ordered):
        positions = [position for position in positions if position is not None]
        if len(positions) > 1 and not ordered:
            self.found.add(positions[0])
        return positions[0] if positions else None

    def sequence(self, items, level=0):
        if level == len(LEVELS):
            return self.join([self.group(item) for item in items if isinstance(item, Group)], False)
        separators, ordered = LEVELS[level]
        return self.join([self.sequence(part, level + 1) for part in _split(items, separators)], ordered)

    def group(self, group):
        is_call = group.bracket == "(" and CALLEE.search(group.before) and group.before not in (*HEADS, "return")
        if is_call or (group.bracket == "{" and ";" not in group.items):
            position = self.join([self.sequence(part) for part in _split(group.items, {","})], False)
        else:
            position = self.sequence(group.items)
        return group.position if is_call and self.draws(group.before) else position


def unordered(sources):
    """Yields a line for each breach. sources has all C files by their paths."""
    sources = [source for path, source in sources.items() if path.startswith(SIMULATOR)]
    drawing = _drawing(sources)
    for source in sources:
        own = _statics(source)
        search = _Search(lambda token: _name(source, own, token) in drawing)
        for function in source.functions:
            if _name(source, own, function.name() or "") in drawing:
                search.sequence(_parse(source.flat, *_body(source, function)))
        for line in sorted({source.line(position) for position in search.found}):
            yield f"{source.path}:{line}: the compiler chooses the order of these random draws: give each a statement"
