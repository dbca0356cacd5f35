"""Runs a judge against the etcd at SECOND_ETCD_BIN. Usage: second_etcd.py JUDGE [ARGUMENT...]"""

import os
import re
import subprocess
import sys

etcd = os.environ.get("SECOND_ETCD_BIN")
if not etcd:
    print("skipped: needs SECOND_ETCD_BIN, or micromamba for ./test/run release to install an etcd")
    sys.exit(77)
version = subprocess.check_output([etcd, "--version"], text=True).split()[2]
if sys.argv[1].endswith("auth_judge.py") and tuple(map(int, re.findall(r"\d+", version))) < (3, 4, 23):
    print(f"skipped: etcd {version} refuses watches with other errors than 3.4.23 and later")
    sys.exit(77)
print(f"figure: {os.path.basename(sys.argv[1])} compared Troupe with etcd {version}", flush=True)
os.execve(sys.executable, [sys.executable, "-B", *sys.argv[1:]], {**os.environ, "ETCD_BIN": os.path.abspath(etcd)})
