# For a tag vX.Y.Z: tests the commit, builds its files, and attaches them to a draft release. Nothing is pushed to a
# registry. See docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: The tag is the version of the tree
        run: |
          deploy/set-version "${GITHUB_REF_NAME#v}"
          git diff --exit-code
      - name: The packages have a maintainer
        if: vars.PACKAGE_MAINTAINER == ''
        run: |
          echo "::error::Set the repository variable PACKAGE_MAINTAINER to 'Name <address>'."
          exit 1

  test:
    needs: check
    strategy:
      matrix:
        run: [.ci/run, test/run release]
    uses: ./.github/workflows/script.yml
    with:
      run: ${{ matrix.run }}

  packages:
    needs: check
    strategy:
      matrix:
        # The revision keeps the file names of the two Debian releases apart.
        include:
          - {name: debian12, debian: "12", arguments: --revision 1+deb12 --sources deb tarball}
          - {name: debian13, debian: "13", arguments: --revision 1+deb13 deb}
          - {name: arm64, debian: "13", runner: ubuntu-24.04-arm, arguments: --sources tarball}
    uses: ./.github/workflows/script.yml
    with:
      run: deploy/package --maintainer "$MAINTAINER" ${{ matrix.arguments }}
      debian: ${{ matrix.debian }}
      runner: ${{ matrix.runner || 'ubuntu-24.04' }}
      artifact: ${{ matrix.name }}

  # Uses the runner's Docker and Helm. The Dockerfile compiles in a Debian container.
  image-and-chart:
    needs: check
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: |
          version=${GITHUB_REF_NAME#v}
          name=troupe-$version-image-x86_64
          # Debian's mirrors have the sources of current packages only.
          printf 'FROM debian:12\nRUN apt-get update -q && apt-get upgrade -y -q\n' | docker build -t troupe-base -
          docker build -f deploy/Dockerfile --build-arg BASE_IMAGE=troupe-base -t "troupe:$version" .
          docker build -f deploy/Dockerfile --build-arg BASE_IMAGE=troupe-base -t troupe-build --target build .
          mkdir -p build/packages
          docker save -o "build/packages/$name.tar" "troupe:$version"
          gzip "build/packages/$name.tar"
          docker run --rm -v "$PWD/build/packages:/packages" troupe-build deploy/packaging/sources.py \
            /out/root/usr/local/share/troupe/licenses/bundled-packages.txt "/packages/$name-sources.tar"
          helm package deploy/helm/troupe --destination build/packages
      - uses: actions/upload-artifact@v7
        with:
          name: image-and-chart
          path: build/packages/
          if-no-files-found: error

  draft:
    needs: [test, packages, image-and-chart]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: files
          merge-multiple: true
      - working-directory: files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum -- * >../SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Troupe ${GITHUB_REF_NAME#v}" --notes "" \
            ./* ../SHA256SUMS
