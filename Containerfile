# The image of clogd and clog: podman build -t "clog:$(dev/version)" .
FROM debian:12-slim AS build
COPY . /clog
RUN /clog/dev/package --output /package

FROM debian:12-slim
# dev/version --write keeps the version equal to that of meson.build.
LABEL org.opencontainers.image.title="clog" \
      org.opencontainers.image.description="A replicated commit log that is used as files" \
      org.opencontainers.image.version="0.9.0" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /package /package
# The package's user, with the id that the Kubernetes objects name. A new volume at /var/lib/clog inherits the folder's owner.
RUN groupadd --gid 7400 clog && \
    useradd --uid 7400 --gid 7400 --home-dir /var/lib/clog --no-create-home --shell /usr/sbin/nologin clog && \
    install -d -o clog -g clog -m 700 /var/lib/clog
# The package depends on a sysusers program. ca-certificates is for a trace collector or a bucket behind
# HTTPS, and rclone for history in a bucket. The slim image would leave out the manual.
RUN apt-get update && \
    apt-get install -y --no-install-recommends -o 'Dpkg::Options::=--path-include=/usr/share/doc/clog/*' \
        ca-certificates rclone systemd-standalone-sysusers /package/clog_*.deb && \
    rm -rf /var/lib/apt/lists/* /package
USER 7400:7400
ENTRYPOINT ["clogd"]
