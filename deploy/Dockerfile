# The image of troupe and troupectl. From the root of the source tree:
#
#   docker build -f deploy/Dockerfile -t troupe:0.7.0 .

# The Debian image that compiles the programs. The result has its libraries and GCC's, and nothing else of it.
ARG BASE_IMAGE=debian:12

FROM ${BASE_IMAGE} AS build
# To share a compiler cache with a source tree outside the image, mount it and set both of these to match.
ARG SOURCE_DIR=/src
ARG CCACHE_DIR=/var/cache/ccache
ENV LANG=C.UTF-8
WORKDIR ${SOURCE_DIR}
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY deploy/setup deploy/toolchain deploy/packages.txt deploy/packaging/image-packages.txt deploy/
# Slim images may exclude the copyright files, which go into the result.
RUN echo 'path-include /usr/share/doc/*/copyright' >/etc/dpkg/dpkg.cfg.d/zz-copyright \
    && deploy/toolchain /opt/toolchain \
    && deploy/setup deploy/image-packages.txt
COPY . .
# profile-guided compiles the server twice, and runs it on loopback in between. release compiles it once.
ARG SERVER_BUILD=profile-guided
RUN --mount=type=cache,target=/var/cache/ccache \
    cmake --preset package -B build/release \
    && case "${SERVER_BUILD}" in \
    release) cmake --build build/release --target troupe troupectl ;; \
    profile-guided) cmake --build build/release --target troupe-bench troupectl \
        && deploy/packaging/profile_guided.py build/release ;; \
    *) echo "SERVER_BUILD must be profile-guided or release" >&2 && false ;; \
    esac
RUN deploy/packaging/image_root.py /out/root "build/${SERVER_BUILD}/apps/troupe/troupe" \
        build/release/apps/troupectl/troupectl \
    && mkdir /out/empty

FROM scratch
COPY --from=build /out/root/ /
COPY --from=build --chown=10001:10001 /out/empty/ /var/lib/troupe/
# The data directory of etcd's operator and of many charts.
COPY --from=build --chown=10001:10001 /out/empty/ /var/lib/etcd/

LABEL org.opencontainers.image.title="Troupe" \
    org.opencontainers.image.description="A distributed key-value store: a drop-in replacement for etcd"
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# Numeric, so that Kubernetes can verify runAsNonRoot. etcd's image runs as 0:0, which some of its users rely on.
ARG RUN_AS=10001:10001
USER ${RUN_AS}
# The default data directory is NAME.troupe in the working directory. The image sets no ETCD_ variable, because the
# server refuses a setting that is given both as a variable and as a flag.
WORKDIR /var/lib/troupe
VOLUME /var/lib/troupe
EXPOSE 2379 2380
# ETCDCTL_ variables select another endpoint, certificates or a user.
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["troupectl", "endpoint", "health"]
CMD ["troupe"]
