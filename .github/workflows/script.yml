# Runs one of the project's scripts in a Debian container, for the other workflows. The scripts install their packages.
name: Script

on:
  workflow_call:
    inputs:
      run:
        description: The command, from the root of the tree
        type: string
        required: true
      debian:
        description: The Debian release
        type: string
        default: "12"
      runner:
        description: The kind of hosted machine
        type: string
        default: ubuntu-24.04
      artifact:
        description: If set, build/packages is kept under this name
        type: string
        default: ""

permissions:
  contents: read

jobs:
  run:
    runs-on: ${{ inputs.runner }}
    container:
      image: debian:${{ inputs.debian }}
      # The tests create network namespaces, mounts and chroots, and need an init that reaps the processes they kill.
      # Some are much faster with their data in /dev/shm.
      options: --privileged --init --shm-size=2g
    env:
      LANG: C.UTF-8
      MAINTAINER: ${{ vars.PACKAGE_MAINTAINER }}
    steps:
      # Without git, the checkout would not be a clone. Debian's mirrors have the sources of current packages only.
      - name: Install git
        run: |
          apt-get update -q
          apt-get upgrade -y -q
          apt-get install -y -q --no-install-recommends ca-certificates git
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - run: deploy/toolchain /opt/toolchain
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      # A key is never overwritten, so each run saves its own and restores the newest one.
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/troupe/lint/clang-tidy
          key: debian${{ inputs.debian }}-${{ github.workflow }}-${{ github.run_id }}
          restore-keys: debian${{ inputs.debian }}-${{ github.workflow }}-
        # Published files are built from nothing.
        if: inputs.artifact == ''
      - run: ${{ inputs.run }}
      - if: inputs.artifact != ''
        uses: actions/upload-artifact@v7
        with:
          name: ${{ inputs.artifact }}
          path: build/packages/
          if-no-files-found: error
