# The suites that are too slow for every change. See docs/internals/testing.md.
name: Sanitizers and long tests

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.run }}
    strategy:
      fail-fast: false
      matrix:
        # The long tests are split, because a hosted job ends after six hours.
        run:
          - test/run asan
          - test/run release
          - test/run long '^(crash|faults)_'
          - test/run long '^lab_|many_seeds|long_(simulation|handovers|overload|topolog)'
          - test/run long 'judge.*_long$'
          - test/run long '^(backup|relay|troupe)_.*_long$'
          - test/run fuzz
          - test/run store
    uses: ./.github/workflows/script.yml
    with:
      run: ${{ matrix.run }}
