"""Reads the values of durable actors' keys. See "Mesh" in storage/format.md."""

import cbor2


def state_of(value):
    version, _reminders, state = cbor2.loads(value)
    assert version == 1
    return state
