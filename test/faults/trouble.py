"""The schedule of one availability case, and how a seed draws it."""

import random
from typing import NamedTuple

# Each kind with its amounts, which lie on both sides of the servers' timeouts.
AMOUNTS = {
    "slow_syncs": (50, 200, 800, 1100, 1500, 3000),  # ms each
    "stalled_syncs": (2, 6, 10, 20),  # s
    "little_cpu": (20,),  # % of the time
    "pause": (2, 4, 10),  # s
    "delay": (20, 100, 300),  # ms each way
    "loss": (2, 10, 25),  # % of the packets
    "narrow_link": (50, 200, 1000),  # kB/s each way
    "descriptors": (256, 512, 1024),
    "memory": (96, 128, 256),  # MiB
}
ONCE = ("stalled_syncs", "pause")  # their amount is their duration
NETWORK_KINDS = ("delay", "loss", "narrow_link")
EVENTS = ("none", "kill_leader", "stop_leader", "move_leader", "kill_follower", "kill_all")


class Trouble(NamedTuple):
    kind: str
    amount: int


class Case(NamedTuple):
    """`troubles` has one item for each member, the first leader's first; None leaves that member alone."""

    troubles: tuple[Trouble | None, ...]
    seconds: int
    event: str = "none"  # a quarter into the trouble; a member that it ends starts again 2 s later
    value_bytes: int = 200

    def __str__(self) -> str:
        troubles = ", ".join(f"{each.kind} {each.amount}" if each else "-" for each in self.troubles)
        return f"[{troubles}] for {self.seconds} s, {self.event}, values of {self.value_bytes} B"


def draw(seed: int) -> Case:
    rng = random.Random(seed)

    def one() -> Trouble:
        kind = rng.choice([*AMOUNTS, "slow_syncs", "slow_syncs", "stalled_syncs"])
        return Trouble(kind, rng.choice(AMOUNTS[kind]))

    size, scope, shared = rng.choice((1, 3, 3, 3, 5)), rng.choice(("one", "all", "all", "each")), one()
    victim = rng.choice((0, size - 1))
    troubles = tuple(one() if scope == "each" else shared if scope == "all" or number == victim else None
                     for number in range(size))
    event = rng.choice(EVENTS if size > 1 else EVENTS[:3])
    seconds = rng.choice((10, 20, 20, 45, 45, 45, 120))
    seconds = max(each.amount if each.kind in ONCE else seconds for each in troubles if each)
    return Case(troubles, seconds, event, rng.choice((200, 5000, 15_000)))
