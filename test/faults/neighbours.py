"""What other programs on a machine do to a server, and how a seed draws it. neighbours_run.py runs the cases."""

import random
import signal
from typing import NamedTuple

# A launch is a shell command that starts the server, "$@", from the parent of its data directory.
LAUNCHES = {
    "closed streams": 'exec "$@" <&- >&- 2>&-',
    "closed stdin": 'exec "$@" <&-',
    "closed stdout and stderr": 'exec "$@" >&- 2>&-',
    "closed stderr": 'exec "$@" 2>&-',
    "full streams": 'exec "$@" >/dev/full 2>&1',
    "blocked streams": 'rm -f pipe && mkfifo pipe && exec "$@" 0<>pipe >&0 2>&0',
    "no working directory": 'mkdir gone && cd gone && rmdir ../gone && exec "$@"',
    "no temporary directory": 'TMPDIR=$PWD/gone HOME=$PWD/gone exec "$@"',
}
# Runs once the server is up, because etcd does not start while its log is blocked.
FILL_PIPE = 'cd "${DATA%/*}" && [ -p pipe ] && dd if=/dev/zero of=pipe bs=1 oflag=nonblock conv=nocreat'


def each(selection: str, command: str) -> str:
    """Runs `command` on each path that find selects: $p is the path, $d its directory and $n its name."""
    return f'for p in $(find . {selection}); do d=${{p%/*}} n=${{p##*/}}; {command}; done'


def touch(when: str) -> str:
    return f"find . -exec touch -ch -d '{when}' {{}} +"


def send(*names: str) -> str:
    return "; ".join(f"kill -{int(getattr(signal, f'SIG{name}'))} $PID" for name in names)


# A job is a list of shell commands that run in each member's data directory. Clients write after each command.
JOBS = {
    **{f"delete {names}": [f"find . -type f -name '{name}' -delete" for name in names.split()]
       for names in ("*.log", "*.log.* *.gz LOG*", "*.tmp *.temp tmp*", "*.old *.bak *~ core*", "*.lock LOCK *.pid")},
    "delete empty files and directories": ["find . -mindepth 1 -empty -delete"],
    "delete files over 100 MiB": ["find . -type f -size +100M -delete"],
    "rotate *.log": [each("-type f -name '*.log'", "mv $p $p.1 && touch $p")],
    "copy and truncate *.log": [each("-type f -name '*.log'", "cp $p $p.1 && truncate -s 0 $p")],
    "copy the directory": ["cp -a . $(mktemp -d ../copy.XXXX)"],
    "hard-link the directory": ["cp -al . $(mktemp -d ../copy.XXXX)"],
    "copy subdirectories to *.bak": [each("-mindepth 1 -maxdepth 1 -type d", "cp -aT $p $p.bak")],
    "copy files to *.bak": [each("-type f", "cp -p $p $p.bak")],
    "hard-link files to *~": [each("-type f", "ln -f $p $p~")],
    "link files to *.link": [each("-type f", "ln -sf $n $p.link")],
    "leave an editor's files": [each("-type f", "echo swap >$d/.$n.swp; ln -sf user.1 $d/.#$n")],
    "leave files in each directory": [each("-type d", "mkdir -p $p/.snapshot $p/lost+found; echo x >$p/.DS_Store")],
    "link each directory to itself": [each("-type d", "ln -sfn . $p/current")],
    "touch files": [touch("now")],
    "date files back": [touch("1970-01-02")],
    "date files ahead": [touch("next year")],
    **{f"chmod -R {mode}": [f"chmod -R {mode} ."] for mode in ("700", "777", "g+rwX,g+s")},
}
RUNNING_JOBS = {
    **JOBS,
    # The sleep stands for the last week, in which the server ran.
    "delete old files": [touch("30 days ago"), "sleep 3", "find . -type f -mtime +7 -delete"],
    "delete old files and directories": [touch("30 days ago"), "sleep 3", "find . -mindepth 1 -mtime +7 -delete"],
    "chmod -R a-w for a second": ["chmod -R a-w .", "sleep 1", "chmod -R u+w ."],
    "chmod -R 600 for a second": ["find . -mindepth 1 -depth ! -type l -exec chmod 600 {} +", "sleep 1",
                                  "chmod -R u+X ."],
    "SIGUSR1 and SIGUSR2": [send("USR1", "USR2")],
    "signals of a terminal": [send("WINCH", "TSTP", "TTIN", "TTOU") + "; sleep 1; " + send("CONT")],
    "signals of timers and limits": [send("ALRM", "VTALRM", "PROF", "XCPU", "XFSZ")],
    "other signals": [send("PIPE", "CHLD", "URG", "IO", "PWR", "RTMAX")],
}
MOVE_AND_LINK = 'to=$(mktemp -d "$DATA.XXXX") && mv $p "$to" && ln -s "$to/$n" $p'
STOPPED_JOBS = {
    **JOBS,
    "replace files with copies": [each("-type f", "cp $p $d/.new && mv $d/.new $p")],
    "move and link the directory": [f"cd .. && p=data n=data && {MOVE_AND_LINK}"],
    "move and link subdirectories": [each("-mindepth 1 -maxdepth 1 -type d", MOVE_AND_LINK)],
    "move and link files": [each("-type f", MOVE_AND_LINK)],
}
CALLS = ("defragment", "snapshot")  # They make a server create, read and remove files.
# The phases of a case, in order. All members are killed before "while down".
PHASES = {"start": LAUNCHES, "before": CALLS, "while up": RUNNING_JOBS, "after": CALLS, "while down": STOPPED_JOBS,
          "restart": LAUNCHES}


class Case(NamedTuple):
    """All members have the same neighbours. A step is a phase and one of its names."""

    size: int
    steps: tuple[tuple[str, str], ...]

    def names(self, phase: str) -> list[str]:
        return [name for when, name in self.steps if when == phase]

    def __str__(self) -> str:
        return "; ".join([f"cluster of {self.size}", *(f"{when}: {name}" for when, name in self.steps)])


def draw(seed: int) -> Case:
    rng = random.Random(seed)
    counts = {"while up": (1, 2, 3), "while down": (0, 1, 2)}
    steps = [(phase, name) for phase, names in PHASES.items()
             for name in rng.sample(list(names), rng.choice(counts.get(phase, (0, 1, 1))))]
    return Case(rng.choice((1, 1, 3)), tuple(steps))
