"""Counts the failed calls of client libraries while members restart, die, are cut off or hang.

Usage: matrix_test.py TROUPE SLOW_SYNCS DRIVER [BUILD_DIRECTORY]

Without BUILD_DIRECTORY it runs a sample: the installed libraries beside a member that is cut off or hung. With it, it
builds all libraries there, runs every event on etcd too (ETCD_BIN), and prints the tables of docs/develop/clients.md
and docs/reference/programming.md.
"""

import os
import shutil
import sys
import unittest
from collections import Counter
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / name) for name in ("support", "faults")]
import drivers
import events
import namespaces
from server_process import ETCD

TROUPE, SLOW_SYNCS, DRIVER = map(os.path.abspath, sys.argv[1:4])
BUILD = Path(sys.argv[4]).resolve() if len(sys.argv) > 4 else None


def failures(calls):
    return [each for each in calls if each.result != "ok"]


def cell(calls):
    """The failed unary calls and streams."""
    failed = Counter(each.operation in drivers.UNARY for each in failures(calls))
    return f"{failed[True]} + {failed[False]}"


class MatrixCase(unittest.TestCase):
    def check(self, library, path, event, calls):
        puts = [each for each in calls if each.operation == "put"]
        self.assertTrue(puts)
        self.assertEqual([each for each in puts if each.result == "ok" and not each.applied], [])
        if not (library.retries_blindly and event == events.KILLED_LEADER and path == events.DIRECT):
            self.assertEqual([each for each in puts if each.applied > 1], [])
        if path == events.SINGLE:
            self.assertEqual(failures(calls), [])
        elif library.retries_blindly or not (library.moves or path == events.RELAYED):
            return
        elif event == events.ROLLING_RESTART:
            self.assertEqual([each for each in failures(calls) if "ECONNREFUSED" not in each.result], [])
        elif event != events.KILLED_LEADER:
            # A write that the member has proposed before it noticed its trouble cannot go elsewhere.
            judged = [each for each in calls if each.was_told and each.operation in (*drivers.UNARY, "list")]
            self.assertTrue(judged)
            self.assertEqual(failures(judged), [])

    def run_events(self, libraries, chosen, seconds):
        results = {event: events.run(TROUPE, SLOW_SYNCS, libraries, event, seconds) for event in chosen}
        by_name = {each.name: each for each in libraries}
        for event, cells in results.items():
            for (name, path), calls in cells.items():
                for (operation, error), count in Counter(each[:2] for each in failures(calls)).items():
                    print(f"{event}, {name} {path}: {count} x {operation}: {error[:150]}")
                with self.subTest(event=event, library=name, path=path):
                    self.check(by_name[name], path, event, calls)
        return results


class Sample(MatrixCase):
    def test_refused_calls_reach_another_member(self):
        self.run_events(drivers.installed(DRIVER), (events.CUT_OFF, events.HUNG_DISK), 5)


class Full(MatrixCase):
    def test_no_library_fails_more_calls_than_on_etcd(self):
        libraries = [*drivers.built(BUILD), drivers.installed(DRIVER)[0]]
        ours = self.run_events(libraries, events.EVENTS, 15)
        theirs = {event: events.run(ETCD, SLOW_SYNCS, libraries, event, 15, is_etcd=True) for event in events.EVENTS}
        for path in events.DIRECT, events.RELAYED:
            print(f"\n| {path} | {' | '.join(events.EVENTS)} |\n|{' --- |' * 5}")
            for library in libraries:
                rows = [[each[event][library.name, path] for event in events.EVENTS] for each in (ours, theirs)]
                cells = (f"{cell(own)} ({cell(other)})" for own, other in zip(*rows, strict=True))
                print(f"| {library.name} | {' | '.join(cells)} |")
                own, other = (sum(len(failures(calls)) / len(calls) for calls in row) / len(row) for row in rows)
                with self.subTest(library=library.name, path=path):
                    self.assertLessEqual(own, other)


if __name__ == "__main__":
    if BUILD and namespaces.INSIDE not in os.environ:
        if missing := [name for name in drivers.TOOLS if not shutil.which(name)]:
            print(f"skipped: needs {', '.join(missing)}")
            sys.exit(namespaces.SKIPPED)
        drivers.build(BUILD)
    namespaces.enter()
    unittest.main(argv=[sys.argv[0], "Full" if BUILD else "Sample"])
