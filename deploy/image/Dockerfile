# Builds the image of the commit that is checked out, for pipelines of your own:
#
#   docker build --file deploy/image/Dockerfile --tag registry.example.org/driftless:VERSION .
#
# It needs BuildKit, and compiles on this machine for whatever --platform says: docs/operate/kubernetes.md has one tag
# for two processors. tools/release does the work, here as for releases: the files in the image are the same
# to the byte.
FROM --platform=$BUILDPLATFORM golang:1.26 AS build
# BuildKit knows it. A default here would take its place.
ARG TARGETARCH
WORKDIR /source
COPY . .
RUN --mount=type=cache,target=/root/.cache/go-build --mount=type=cache,target=/go/pkg/mod \
	go run ./tools/release --images --platform "linux-$TARGETARCH" --out /dist
RUN mkdir /image && \
	layer=$(tar -xOf /dist/*-image.tar manifest.json | sed 's/.*"Layers":\["\([^"]*\)".*/\1/') && \
	tar -xOf /dist/*-image.tar "$layer" | tar -xz -C /image

FROM scratch
COPY --from=build /image /
COPY --from=build --chown=65532:65532 /image/data /data
USER 65532:65532
WORKDIR /data
VOLUME /data
EXPOSE 7300 7400
ENTRYPOINT ["/driftless"]
CMD ["--help"]
