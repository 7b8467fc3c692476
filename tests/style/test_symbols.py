"""Tests of symbols.py, on small graphs and on objects that they compile."""
import os
import subprocess
import tempfile
import unittest

import symbols


def graph_of(*uses):
    """Each use is 'user used'. The symbol is always f."""
    graph = {name: {} for use in uses for name in use.split()}
    for user, used in map(str.split, uses):
        graph[user][used] = ['f']
    return graph


class Uses(unittest.TestCase):
    def test_calls_variables_and_supplied_pointers_count_and_nothing_else(self):
        texts = {
            'top': 'void work(void); void run(void (*)(void)); void top(void) { run(work); }',
            'work': 'extern int count; int puts(const char *); void work(void) { count = puts(""); }',
            'run': 'int count = 1; static void top(void) {} void run(void (*f)(void)) { f(); top(); }',
        }
        with tempfile.TemporaryDirectory() as folder:
            files = {name: os.path.join(folder, name + '.o') for name in texts}
            for name, text in texts.items():
                subprocess.run(['cc', '-xc', '-c', '-', '-o', files[name]], input=text, text=True, check=True)
            self.assertEqual(symbols.uses(files),
                             {'top': {'work': ['work'], 'run': ['run']}, 'work': {'run': ['count']}, 'run': {}})


class Cycles(unittest.TestCase):
    def test_two_ways_to_one_file_are_no_cycle(self):
        self.assertEqual(symbols.cycles(graph_of('a b', 'a c', 'b d', 'c d')), [])

    def test_a_cycle_has_neither_its_users_nor_the_files_that_it_uses(self):
        self.assertEqual(symbols.cycles(graph_of('top a', 'a b', 'b c', 'c a', 'c low')), [['a', 'b', 'c']])

    def test_cycles_that_share_a_file_are_one(self):
        self.assertEqual(symbols.cycles(graph_of('a b', 'b a', 'b c', 'c b')), [['a', 'b', 'c']])

    def test_the_largest_cycle_comes_first(self):
        graph = graph_of('a b', 'b a', 'b x', 'x y', 'y z', 'z x')
        self.assertEqual(symbols.cycles(graph), [['x', 'y', 'z'], ['a', 'b']])

    def test_a_cycle_may_have_a_third_of_the_files(self):
        uses = ['a b', 'b a', 'c d', 'd e']
        self.assertEqual(list(symbols.tangles('m', graph_of(*uses, 'e f'))), [])
        self.assertIn('2 of the 5 files of m/', *symbols.tangles('m', graph_of(*uses)))


class Layers(unittest.TestCase):
    def breaches(self, *uses, builds_on=()):
        graph = graph_of(*(' '.join(f'cluster/{name}.c' for name in use.split()) for use in uses))
        return list(symbols.layering(graph, dict.fromkeys(builds_on, 'a reason')))

    def test_a_file_uses_its_own_layer_and_those_below(self):
        self.assertEqual(self.breaches('open queue/a', 'queue/a queue/b', 'queue/a session/a', 'session/a core/a',
                                       'core/a peers/a', 'peers/a core/a', 'locks/a machine/a', 'commands/a open'), [])

    def test_no_file_uses_a_higher_layer(self):
        for use in ('machine/a core/a', 'core/a session/a', 'session/a locks/a', 'logs/a keys/a', 'keys/a open',
                    'queue/a commands/a'):
            self.assertIn('higher layer', *self.breaches(use))

    def test_a_single_file_may_lie_above_its_folder(self):
        self.assertEqual(self.breaches('peers/receive queue/a'), [])
        self.assertIn('higher layer', *self.breaches('peers/peer peers/receive'))

    def test_a_feature_uses_no_other_one(self):
        self.assertEqual(self.breaches('locks/a queue/b'),
                         ['cluster/locks/a.c uses f of cluster/queue/b.c, which is another feature'])

    def test_a_declared_use_goes_one_way(self):
        row = [('queue', 'readers')]
        self.assertEqual(self.breaches('queue/a readers/a', builds_on=row), [])
        self.assertIn('another feature', *self.breaches('queue/a readers/a', 'readers/a queue/a', builds_on=row))

    def test_a_declared_use_must_exist(self):
        self.assertIn('queue/ does not use keys/', *self.breaches('queue/a core/a', builds_on=[('queue', 'keys')]))

    def test_declared_uses_form_no_cycle(self):
        rows = [('queue', 'keys'), ('keys', 'queue')]
        self.assertIn('cycle: keys, queue', *self.breaches('queue/a keys/a', 'keys/a queue/a', builds_on=rows))

    def test_a_new_folder_needs_a_layer(self):
        self.assertIn('cluster/new/a.c is in no layer', *self.breaches('new/a core/a'))


if __name__ == '__main__':
    unittest.main()
