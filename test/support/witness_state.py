"""Waits for the members of a pair to report a state of their witness."""

from server_process import Cluster, wait_until

WITNESS_KEY = "/pairs/a"


def await_witness(members, *states):
    """Returns once every member is in one of `states`."""
    gauge = f'troupe_witness_state{{state="(?:{"|".join(states)})"}}'
    wait_until(lambda: all(member.polled_metric(gauge) for member in members),
               lambda: f"the witness state {' or '.join(states)}\n{Cluster(members).log_tail()}")


def witness_writes(members):
    return sum(member.metric("troupe_witness_writes_total") for member in members)
