# Builds the image from the current checkout, for use in your own pipelines:
#
#   docker build --file deploy/image/Dockerfile --tag registry.example.org/driftless:VERSION .
#
# The build needs BuildKit, and cross-compiles for the architecture in --platform. deploy/helm/README.md shows a
# multi-architecture build. The image is assembled by tools/release, so its files are byte for byte those of a release
# of the same commit.
FROM --platform=$BUILDPLATFORM golang:1.26 AS build
# BuildKit sets TARGETARCH. Do not give it a default, which would override BuildKit's value.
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
ENV TMPDIR=/data
EXPOSE 7300 7400
ENTRYPOINT ["/driftless"]
CMD ["--help"]
