"""The compiler's messages for a type without TROUPE_LAB_FIELDS.

Usage: compile_errors_test.py COMPILER SOURCE_DIR
"""

import re
import subprocess
import sys
import unittest

PROGRAM = """
#include <troupe/lab.hpp>

struct message { int n; };
struct field { int n; };
struct saved { int n; };
struct wrapper {
  std::vector<std::optional<field>> all;
  TROUPE_LAB_FIELDS(wrapper, all);
};
using peer = caf::typed_actor<caf::reacts_to<message>, caf::reacts_to<wrapper>>;

peer::behavior_type run(peer::stateful_pointer<int> self, troupe::lab::node<peer> me) {
  self->spawn([](caf::event_based_actor* child, int) { child->quit(); }, 1);
  me.broadcast(message{});
  me.send(1, wrapper{});
  me.disk().save("a", me.disk().load<saved>("a"));
  return {[](message) {}, [](const wrapper&) {}};
}

int main() {
  troupe::lab::experiment{"e"}.add_nodes("n", 2, run);
}
"""


class Errors(unittest.TestCase):
    def test_each_type_gets_one_error_that_names_the_macro(self):
        done = subprocess.run([COMPILER, "-std=c++23", "-fsyntax-only", f"-I{ROOT}", f"-I{ROOT}/actors/include",
                               "-xc++", "-"], input=PROGRAM, capture_output=True, text=True, check=False)
        errors = re.findall(r"error: .*", done.stderr)
        self.assertEqual(["TROUPE_LAB_FIELDS" in each for each in errors], [True] * 3, done.stderr)
        self.assertCountEqual(re.findall(r"report_missing_fields\(\) \[with T = (\w+)", done.stderr),
                              ["message", "field", "saved"])


if __name__ == "__main__":
    COMPILER, ROOT = sys.argv[1:]
    unittest.main(argv=sys.argv[:1])
