"""How long a test waits before it calls something stuck. Derive every such deadline from PATIENCE_SECONDS.

TROUPE_PATIENCE multiplies it, for a slow or busy machine. deadlines.hpp has the same value for C++.
"""

import os

PATIENCE_SECONDS = 60 * int(os.environ.get("TROUPE_PATIENCE") or 1)
# For troupectl and etcdctl, whose defaults of 2 s and 5 s are too short on a busy machine.
LONG_TIMEOUTS = (f"--dial-timeout={PATIENCE_SECONDS}s", f"--command-timeout={PATIENCE_SECONDS}s")
