"""Runs the seeds of cost_judge, and ranks their results."""

import random
import shlex
from collections.abc import Iterable, Iterator
from typing import NamedTuple

import measure
from auth_client import CHEAP_HASHES
from cost_loads import LOADS
from cost_past import Past, build
from cost_trial import Cost, Program, Trial
from matrix_run import cluster

LOADS_PER_SEED = 16
GROWTH = 10
CLIFF_RATIO = 1.5

# Added to both sides of a ratio, so that noise in small figures does not rank high.
FLOORS = {"cpu_seconds": 0.005, "written_bytes": measure.MIB / 2, "peak_rss_bytes": 16 * measure.MIB}
FLAGS = (CHEAP_HASHES, "--strict-reconfig-check=false")


class Programs(NamedTuple):
    troupe: Program
    etcd: Program
    load: str
    directory: str | None


class Result(NamedTuple):
    """One load of a seed. `small` is Troupe with a tenth of the past."""

    seed: int
    name: str
    past: str
    troupe: Cost
    small: Cost
    etcd: Cost | None

    def ratio(self, figure: str) -> float:
        """Returns 0 if etcd has no such load, or refused it."""
        if self.etcd is None or not set(self.etcd.errors) <= set(self.troupe.errors):
            return 0
        return float((getattr(self.troupe, figure) + FLOORS[figure]) / (getattr(self.etcd, figure) + FLOORS[figure]))

    def growth(self) -> float:
        """Returns by which factor the CPU time has grown more than the responses, or than the store if it must."""
        floor = FLOORS["cpu_seconds"]
        work = GROWTH if LOADS[self.name].grows else 1
        responses = max(work, (self.troupe.response_bytes + 1000) / (self.small.response_bytes + 1000))
        return (self.troupe.cpu_seconds + floor) / (self.small.cpu_seconds + floor) / responses


def run_loads(program: Program, programs: Programs, past: Past, loads: Iterable[tuple[str, str]]) -> Iterator[Trial]:
    """Builds the past on a new server, and yields each finished trial. A load is a seed and a name."""
    with cluster(shlex.join(program.server), 1, programs.directory, FLAGS) as (server,):
        oldest = build(past, server, programs.load)
        for seed, name in loads:
            with Trial(name, seed, past, program, server, oldest) as trial:
                if trial.draw("cold", [False, False, False, True]):
                    trial.restart()
                trial.uses_json = LOADS[name].has_json and trial.draw("json", [False] * 5 + [True])
                if LOADS[name].through_relay:
                    trial.use_relay()
                LOADS[name].run(trial)
            oldest = trial.oldest_revision
            yield trial


def run_seed(seed: int, programs: Programs, only: tuple[str, ...] = (), shrink: float = 1) -> list[Result]:
    rng = random.Random(seed)
    past = Past.draw(rng).shrunk(shrink)
    names = rng.choices(list(LOADS), [load.weight for load in LOADS.values()], k=LOADS_PER_SEED)
    # Troupe's own loads come last, so that each other load finds the same store on both servers.
    names.sort(key=lambda name: (not LOADS[name].in_etcd, LOADS[name].clears_past))
    loads = {f"{seed}/{number}": name for number, name in enumerate(names) if not only or name in only}
    if not loads:
        return []

    def costs(program: Program, of: Past, chosen: dict[str, str]) -> dict[str, Cost]:
        trials = run_loads(program, programs, of, chosen.items())
        return dict(zip(chosen, [trial.cost() for trial in trials], strict=True))

    troupe, small = (costs(programs.troupe, each, loads) for each in (past, past.shrunk(GROWTH)))
    shared = {key: name for key, name in loads.items() if LOADS[name].in_etcd}
    etcd = costs(programs.etcd, past, shared) if shared else {}
    return [Result(seed, name, str(past), troupe[key], small[key], etcd.get(key)) for key, name in loads.items()]
