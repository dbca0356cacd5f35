"""What a test does if this machine cannot run it: it fails under CI, and is skipped elsewhere."""

import os
import sys
from typing import NoReturn

SKIPPED = 77  # ctest: SKIP_RETURN_CODE


def in_ci() -> bool:
    return os.environ.get("CI", "") not in ("", "0", "false")


def skip(why: str) -> NoReturn:
    print(f"{'FAILED' if in_ci() else 'SKIPPED'}: {why}")
    sys.exit(1 if in_ci() else SKIPPED)
