"""Seeded calls to /v2/keys over a small tree, so that they collide often. No TTL is short enough to expire."""

import random

from v2_client import Call

NAMES = ["a", "a", "b", "b", "ab", "c", "_hidden", "x%20y", "%C3%A9"]
VALUES = ["1", "2", "3", "", "a&b=c", "<é>\n\"\\", "+ %"]
TTLS = ["100000", "200000", "100000", "200000", ""]
ODD_PATHS = ["", "/", "/a/", "/a//b", "/a/../b", "/a/./b", "/a%2Fb"]
BAD_PARAMETERS = [("ttl", "-1"), ("ttl", "soon"), ("prevIndex", "x"), ("waitIndex", "-2"), ("prevValue", ""),
                  ("prevExist", "maybe"), ("refresh", "yes"), ("recursive", "2"), ("sorted", "no"), ("dir", "d"),
                  ("quorum", "q"), ("stream", "s"), ("noValueOnSuccess", "n"), ("wait", "w")]


class CallGenerator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self._seen = []  # Recently returned nodes, which make comparisons succeed.

    def observe(self, node):
        """Notes a node of a response."""
        if "key" in node and node["key"].isascii() and " " not in node["key"]:
            self._seen = [*self._seen[-20:], node]

    def chance(self, percent):
        return self.random.randrange(100) < percent

    def path(self):
        return "".join(f"/{self.random.choice(NAMES)}" for _ in range(self.random.choice([1, 2, 2, 2, 3, 3, 4])))

    def _flag(self, parameters, name, percent):
        if self.chance(percent):
            parameters[name] = self.random.choice(["true", "true", "true", "1", "T", "false"])

    def _compare(self, parameters, node):
        if self.chance(20):
            parameters["prevValue"] = node.get("value") or self.random.choice(VALUES)
        if self.chance(15):
            parameters["prevIndex"] = str(node.get("modifiedIndex", self.random.randrange(3)))

    def _write(self, parameters):
        self._flag(parameters, "dir", 15)
        self._flag(parameters, "noValueOnSuccess", 5)
        if self.chance(85):
            parameters["value"] = self.random.choice(VALUES)
        if self.chance(25):
            parameters["ttl"] = self.random.choice(TTLS)

    def next(self):
        node = self.random.choice(self._seen) if self._seen and self.chance(45) else {}
        path = self.random.choice(ODD_PATHS) if self.chance(4) else node.get("key") or self.path()
        method = self.random.choices(["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"], [28, 2, 45, 7, 18, 0.3])[0]
        parameters = {}
        if method in ("GET", "HEAD"):
            for name in ("recursive", "sorted", "quorum"):
                self._flag(parameters, name, 35)
        elif method == "DELETE":
            self._flag(parameters, "dir", 30)
            self._flag(parameters, "recursive", 20)
            self._compare(parameters, node)
        else:
            self._write(parameters)
        if method == "PUT":
            self._compare(parameters, node)
            if self.chance(30):
                parameters["prevExist"] = self.random.choice(["true", "true", "false"])
            if self.chance(10):
                parameters["refresh"] = "true"
                if self.chance(85):
                    parameters.pop("value", None)
                    parameters["ttl"] = TTLS[1]
        if self.chance(3):
            parameters.update([self.random.choice(BAD_PARAMETERS)])
        if method in ("PUT", "POST") and self.chance(70):
            return Call(method, path, {}, parameters)
        return Call(method, path, parameters, {})
