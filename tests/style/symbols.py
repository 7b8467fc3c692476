"""symbols: which source file uses which, according to the symbols of the object files.

    symbols.py BUILD                 checks the rules below
    symbols.py BUILD MODULE          lists the module's cycles, and each use within them

A file uses another if it calls a function or names a variable that the other defines. A cycle is a set of files in which
each reaches all others. A call through a pointer is no use of the callee: the file that supplies the pointer uses it.
"""
import collections
import json
import os
import subprocess
import sys

# The largest cycle of each has at most a third of the module's files.
UNTANGLED = ()


def objects(build, module):
    """The module's object files, by their sources."""
    with open(os.path.join(build, 'compile_commands.json')) as file:
        commands = json.load(file)
    return {command['file'][command['file'].rindex(f'/{module}/') + 1:]: os.path.join(build, command['output'])
            for command in commands if command['output'].startswith(f'{module}/lib{module}.a.p/')}


def uses(files):
    """{source: {other source: the symbols that it takes from there}}"""
    homes, wanted = {}, {}
    for source, path in files.items():
        listing = subprocess.run(['nm', '--extern-only', '--portability', path], check=True, capture_output=True,
                                 text=True).stdout
        rows = [line.split()[:2] for line in listing.splitlines()]
        homes.update((name, source) for name, kind in rows if kind != 'U' and not name.startswith('__'))
        wanted[source] = [name for name, kind in rows if kind == 'U']
    graph = {source: collections.defaultdict(list) for source in files}
    for source, names in wanted.items():
        for name in names:
            if name in homes:
                graph[source][homes[name]].append(name)
    return graph


def reached(graph, start):
    found, waiting = {start}, [start]
    while waiting:
        new = graph[waiting.pop()].keys() - found
        found |= new
        waiting += new
    return found


def cycles(graph):
    """The largest first."""
    reach = {source: reached(graph, source) for source in graph}
    found = {frozenset(other for other in reach[source] if source in reach[other]) for source in graph}
    return sorted((sorted(cycle) for cycle in found if len(cycle) > 1), key=lambda cycle: (-len(cycle), cycle))


def tangles(module, graph):
    """Yields a sentence for each breach."""
    for cycle in cycles(graph):
        if 3 * len(cycle) > len(graph):
            yield f'{len(cycle)} of the {len(graph)} files of {module}/ form a cycle; at most a third may'


def show(module, graph):
    for cycle in cycles(graph):
        print(f'{len(cycle)} of the {len(graph)} files of {module}/ form a cycle:')
        for source in cycle:
            for other in sorted(graph[source].keys() & cycle):
                print(f'  {source} -> {other}: {" ".join(graph[source][other])}')


def main():
    build = sys.argv[1]
    if len(sys.argv) > 2:
        show(sys.argv[2], uses(objects(build, sys.argv[2])))
        return 0
    breaches = [line for module in UNTANGLED for line in tangles(module, uses(objects(build, module)))]
    print('\n'.join(breaches))
    return 1 if breaches else 0


if __name__ == '__main__':
    sys.exit(main())
