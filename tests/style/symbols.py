"""symbols: which source file uses which, according to the symbols of the object files.

    symbols.py BUILD                 checks the rules below
    symbols.py BUILD MODULE          lists the module's cycles, and each use within them

A file uses another if it calls a function or names a variable that the other defines. A cycle is a set of files in
which each reaches all others. A call through a pointer is no use of the callee: the file that supplies the pointer
uses it.
"""
import collections
import json
import os
import subprocess
import sys

# The largest cycle of each has at most a third of the module's files.
UNTANGLED = ('cluster', 'fs')

# The layers of cluster/, from the bottom: folders, or single files. A file uses only its own layer and those below it.
FEATURES = ('append', 'keys', 'locks', 'queue', 'readers', 'retention')
CLUSTER_LAYERS = (
    ('data', 'machine', 'raft', 'transport'),
    ('core', 'logs', 'members', 'peers', 'storage'),
    ('session',),
    FEATURES,
    ('', 'commands', 'data/recover.c', 'members/bootstrap.c', 'peers/receive.c'),
)
# A feature uses no other one, except for these. They must form no cycle.
BUILDS_ON = {
    ('append', 'locks'): 'an append may name locks, and is refused unless they are held',
    ('queue', 'readers'): "a queue's workers are one kind of holder of a reader",
    ('readers', 'keys'): 'a redrive has the keys of its letters indexed',
    ('retention', 'keys'): 'a compacted log is trimmed by a pass',
    ('retention', 'queue'): 'jobs that wait become dead letters before a trim drops them',
}


def objects(build, module):
    """The module's object files, by their sources."""
    with open(os.path.join(build, 'compile_commands.json')) as file:
        commands = json.load(file)
    return {command['file'][command['file'].rindex(f'/{module}/') + 1:]: os.path.join(build, command['output'])
            for command in commands if command['output'].startswith(f'{module}/lib{module}.a.p/')}


def uses(files):
    """{source: {other source: the symbols that it takes from there}}"""
    homes, wanted = {}, {}
    listing = subprocess.run(['nm', '--extern-only', '--portability', '--print-file-name', *files.values()],
                             check=True, capture_output=True, text=True).stdout
    symbols = collections.defaultdict(list)
    for line in listing.splitlines():
        path, _, row = line.rpartition(': ')
        symbols[path].append(row.split()[:2])
    for source, path in files.items():
        rows = symbols[path]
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


def part_of(source):
    """Returns the name under which CLUSTER_LAYERS lists a file and the layer's number, or None."""
    path = source.removeprefix('cluster/')
    places = {part: number for number, layer in enumerate(CLUSTER_LAYERS) for part in layer}
    return next(((part, places[part]) for part in (path, os.path.dirname(path)) if part in places), None)


def layering(graph, builds_on):
    """Yields a sentence for each breach of the order in cluster/."""
    parts = {source: part for source in graph if (part := part_of(source))}
    for source in sorted(graph.keys() - parts.keys()):
        yield f'{source} is in no layer: add its folder to CLUSTER_LAYERS'
    used = set()
    for source, (part, layer) in sorted(parts.items()):
        for other in sorted(graph[source].keys() & parts.keys()):
            other_part, other_layer = parts[other]
            use = f'{source} uses {", ".join(graph[source][other])} of {other}'
            used.add((part, other_part))
            if other_layer > layer:
                yield f'{use}, which is in a higher layer'
            elif part in FEATURES and other_part in FEATURES and part != other_part:
                if (part, other_part) not in builds_on:
                    yield f'{use}, which is another feature'
    for feature, other in sorted(builds_on.keys() - used):
        yield f'{feature}/ does not use {other}/: remove that row of BUILDS_ON'
    for cycle in cycles({feature: {b: [] for a, b in builds_on if a == feature} for feature in FEATURES}):
        yield f'BUILDS_ON has a cycle: {", ".join(cycle)}'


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
    graphs = {module: uses(objects(build, module)) for module in UNTANGLED}
    breaches = [line for module, graph in graphs.items() for line in tangles(module, graph)]
    breaches += layering(graphs['cluster'], BUILDS_ON)
    print('\n'.join(breaches))
    return 1 if breaches else 0


if __name__ == '__main__':
    sys.exit(main())
