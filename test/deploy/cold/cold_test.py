"""COLD changes the generated code in spite of the precompiled header. Usage: cold_test.py HOT.o TWIN.o COLD.o"""

import pathlib
import sys
import unittest

HOT, TWIN, COLD = (pathlib.Path(path).read_bytes() for path in sys.argv[1:])


class Cold(unittest.TestCase):
    def test_only_the_cold_object_differs(self):
        self.assertEqual((HOT == TWIN, HOT == COLD), (True, False))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
