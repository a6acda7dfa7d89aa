# Builds Daybook from source. Run this in the repository's top folder:
#
#   docker build -t localhost/daybook -f cluster/containers/Dockerfile .
#
# `--build-arg BUILD=quick` compiles sooner, and gives a slow program that is only for trying.
ARG BASE=swift:6.3-bookworm

FROM ${BASE} AS build
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
    chrpath dpkg-dev libssl-dev libzstd-dev pkg-config python3 zlib1g-dev
WORKDIR /source
COPY . .
ARG BUILD=optimized
RUN case "$BUILD" in \
    optimized) tools/build && cp .build/release/daybook /daybook ;; \
    quick) tools/build --unoptimized && cp .build/unoptimized/debug/daybook /daybook ;; \
    *) echo "BUILD is optimized or quick, not $BUILD" >&2 && false ;; \
    esac && rm -r .build
# The lists of the cached step above may name packages that Debian has replaced since.
RUN apt-get update && PYTHONPATH=tools python3 -m packages.image /daybook /image

# tools/package gives its image the settings of this stage.
FROM scratch
COPY --from=build /image/ /
# Other hosts reach the container only by published ports. A file of settings overrides the defaults.
ENV DAYBOOK_DEFAULT_DATA=/var/lib/daybook \
    DAYBOOK_DEFAULT_LISTEN=*:7400 \
    DAYBOOK_ADDRESS_FILE=/run/daybook-serve/address \
    DAYBOOK_CONTAINER=true \
    SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
LABEL org.opencontainers.image.title=daybook
USER 7400:7400
VOLUME /var/lib/daybook
WORKDIR /var/lib/daybook
EXPOSE 7400/tcp
STOPSIGNAL SIGTERM
# There is no HEALTHCHECK, because the image also runs nodes and single commands.
ENTRYPOINT ["/usr/bin/daybook"]
CMD ["serve"]
