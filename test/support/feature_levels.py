"""The feature levels of this source tree."""

import pathlib
import re

HEADER = pathlib.Path(__file__).resolve().parents[2] / "messages/feature_level.hpp"


def _level(name):
    return int(re.search(rf"{name}_feature_level = (\d+);", HEADER.read_text())[1])


def supported_feature_level():
    """The level that a cluster reaches once all its members are connected."""
    return _level("supported")


def minimum_feature_level():
    """The floor, which it reaches even while members are absent."""
    return _level("minimum")
